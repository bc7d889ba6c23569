import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { PlainObjects } from '../../../test/support/registry/plain-objects.ts';
import {
  addNode,
  admin,
  at,
  configMap,
  deployment,
  type Fixture,
  newest,
  openTestRegistry,
  pod,
  rejectionOf,
} from '../../../test/support/registry/registry-fixture.ts';

let engine: Fixture;
beforeEach(async () => {
  engine = await openTestRegistry();
});
afterEach(() => engine[Symbol.asyncDispose]());

const settings = (name: string) => ({ resource: 'configmaps', namespace: 'default', name });
const web = { resource: 'deployments.apps', namespace: 'default', name: 'web' };

describe('create', () => {
  test('sets the UID, creation time, namespace, resourceVersion and defaults', async () => {
    const made = await engine.registry.create('deployments.apps', 'default', deployment('web'), admin);
    expect(made.metadata).toMatchObject({
      name: 'web',
      namespace: 'default',
      generation: 1,
      creationTimestamp: '2026-05-02T10:00:00Z',
      resourceVersion: String(engine.store.status().revision),
    });
    expect(made.metadata.uid).toMatch(/^[0-9a-f-]{36}$/);
    expect(at(made, 'spec', 'strategy', 'type')).toBe('RollingUpdate');
    expect(await engine.registry.get(web, newest)).toEqual(made);
  });

  test('ignores fields that only the server may set', async () => {
    const made = await engine.registry.create(
      'configmaps',
      'default',
      {
        metadata: {
          name: 'a',
          uid: 'mine',
          creationTimestamp: '1999-01-01T00:00:00Z',
          deletionTimestamp: '1999-01-01T00:00:00Z',
          deletionGracePeriodSeconds: 3,
          generation: 7,
        },
      },
      admin,
    );
    expect(made.metadata.uid).not.toBe('mine');
    expect(made.metadata.creationTimestamp).toBe('2026-05-02T10:00:00Z');
    expect(made.metadata.deletionTimestamp).toBeUndefined();
    expect(made.metadata.deletionGracePeriodSeconds).toBeUndefined();
  });

  test('appends five random characters to generateName, and retries on a collision', async () => {
    const first = await engine.registry.create('configmaps', 'default', { metadata: { generateName: 'run-' } }, admin);
    expect(first.metadata.name).toMatch(/^run-[bcdfghjklmnpqrstvwxz2456789]{5}$/);
    let draws = 0;
    const repeating = { integer: () => (draws++ < 10 ? 0 : 1) };
    await using fixture = await openTestRegistry();
    const { createRegistry } = await import('../src/index.ts');
    const { realWorld } = await import('@berth/world');
    const registry = new PlainObjects(
      createRegistry({
        store: fixture.store,
        world: { ...realWorld, random: { ...realWorld.random, ...repeating } },
      }),
    );
    const names: string[] = [];
    for (let i = 0; i < 2; i += 1)
      names.push(
        (await registry.create('configmaps', 'default', { metadata: { generateName: 'x-' } }, admin)).metadata.name,
      );
    expect(names).toEqual(['x-bbbbb', 'x-ccccc']);
  });

  test.each([
    [
      'a name that exists',
      'configmaps',
      'default',
      configMap('taken'),
      409,
      'AlreadyExists',
      'configmaps "taken" already exists',
    ],
    [
      'no name',
      'configmaps',
      'default',
      { metadata: {} },
      422,
      'Invalid',
      'ConfigMap "" is invalid: metadata.name: Required value: name or generateName is required',
    ],
    [
      'a namespace that does not exist',
      'configmaps',
      'nowhere',
      configMap('a'),
      404,
      'NotFound',
      'namespaces "nowhere" not found',
    ],
    [
      'another namespace in the body',
      'configmaps',
      'default',
      { metadata: { name: 'a', namespace: 'other' } },
      400,
      'BadRequest',
      'the namespace of the provided object does not match the namespace sent on the request: other is not default',
    ],
    [
      'a resourceVersion',
      'configmaps',
      'default',
      { metadata: { name: 'a', resourceVersion: '1' } },
      400,
      'BadRequest',
      'resourceVersion should not be set on objects to be created',
    ],
  ])('rejects %s', async (_case, resource, namespace, object, code, reason, message) => {
    await engine.registry.create('configmaps', 'default', configMap('taken'), admin);
    const before = engine.store.status().revision;
    expect(await rejectionOf(engine.registry.create(resource, namespace, object, admin))).toEqual({
      code,
      reason,
      message,
    });
    expect(engine.store.status().revision).toBe(before);
  });

  test('a dry run returns the object and stores nothing', async () => {
    const before = engine.store.status().revision;
    const made = await engine.registry.create('configmaps', 'default', configMap('a'), { ...admin, dryRun: true });
    expect(made.metadata.name).toBe('a');
    expect(made.metadata.resourceVersion).toBeUndefined();
    expect(engine.store.status().revision).toBe(before);
    await engine.registry.create('configmaps', 'default', configMap('a'), admin);
    const again = engine.registry.create('configmaps', 'default', configMap('a'), { ...admin, dryRun: true });
    expect(await rejectionOf(again)).toMatchObject({ reason: 'AlreadyExists' });
  });

  test('exactly one of a hundred concurrent creations of one name succeeds', async () => {
    const outcomes = await Promise.allSettled(
      Array.from({ length: 100 }, () => engine.registry.create('configmaps', 'default', configMap('one'), admin)),
    );
    expect(outcomes.filter((outcome) => outcome.status === 'fulfilled')).toHaveLength(1);
  });
});

describe('update', () => {
  test('ignores a changed creationTimestamp', async () => {
    const made = await engine.registry.create('configmaps', 'default', configMap('a'), admin);
    const sent = { ...made, metadata: { ...made.metadata, creationTimestamp: '1999-01-01T00:00:00Z' } };
    const next = await engine.registry.update(settings('a'), sent, admin);
    expect(next.metadata.creationTimestamp).toBe(made.metadata.creationTimestamp);
  });

  test('replaces the object, keeps its identity and gives it a new version', async () => {
    const made = await engine.registry.create('configmaps', 'default', configMap('a', { k: '1' }), admin);
    const changed = await engine.registry.update(settings('a'), configMap('a', { k: '2' }), admin);
    expect(changed.metadata).toEqual({ ...made.metadata, resourceVersion: changed.metadata.resourceVersion });
    expect(Number(changed.metadata.resourceVersion)).toBeGreaterThan(Number(made.metadata.resourceVersion));
    expect(changed['data']).toEqual({ k: '2' });
  });

  test('a write that changes nothing keeps the version', async () => {
    const made = await engine.registry.create('configmaps', 'default', configMap('a', { k: '1' }), admin);
    expect(await engine.registry.update(settings('a'), made, admin)).toEqual(made);
    expect(await engine.registry.update(settings('a'), configMap('a', { k: '1' }), admin)).toEqual(made);
  });

  test('raises the generation when the spec changes, and only then', async () => {
    const made = await engine.registry.create('deployments.apps', 'default', deployment('web'), admin);
    const labelled = await engine.registry.update(
      web,
      { ...made, metadata: { ...made.metadata, labels: { tier: 'front' } } },
      admin,
    );
    expect(labelled.metadata.generation).toBe(1);
    const scaled = await engine.registry.update(web, deployment('web', 5), admin);
    expect(scaled.metadata.generation).toBe(2);
  });

  test('does not change the status, and /status changes nothing else', async () => {
    const made = await engine.registry.create('deployments.apps', 'default', deployment('web'), admin);
    const withNewStatus = { ...deployment('web', 9), status: { replicas: 9 } };
    const updated = await engine.registry.update(web, withNewStatus, admin);
    expect(at(updated, 'status', 'replicas')).toBeUndefined();
    const reported = await engine.registry.updateStatus(
      web,
      { ...deployment('web', 1), status: { replicas: 4 } },
      admin,
    );
    expect(at(reported, 'status', 'replicas')).toBe(4);
    expect(at(reported, 'spec', 'replicas')).toBe(9);
    expect(reported.metadata.generation).toBe(updated.metadata.generation);
    expect(made.metadata.uid).toBe(reported.metadata.uid);
  });

  test.each([
    [
      'a stale resourceVersion',
      { resourceVersion: '1' },
      409,
      'Conflict',
      'Operation cannot be fulfilled on configmaps "a": the object has been modified; please apply your changes to the latest version and try again',
    ],
    [
      'another uid',
      { uid: 'other' },
      409,
      'Conflict',
      /Precondition failed: UID in precondition: other, UID in object meta: [0-9a-f-]{36}$/,
    ],
    [
      'another name',
      { name: 'b' },
      400,
      'BadRequest',
      'the name of the object (b) does not match the name on the URL (a)',
    ],
  ])('rejects %s', async (_case, metadata, code, reason, message) => {
    await engine.registry.create('configmaps', 'default', configMap('a'), admin);
    const rejection = await rejectionOf(
      engine.registry.update(settings('a'), { metadata: { name: 'a', ...metadata }, data: { x: 'y' } }, admin),
    );
    expect(rejection).toEqual({
      code,
      reason,
      message: typeof message === 'string' ? message : expect.stringMatching(message),
    });
  });

  test('of a missing object fails with NotFound', async () => {
    expect(await rejectionOf(engine.registry.update(settings('x'), configMap('x'), admin))).toEqual({
      code: 404,
      reason: 'NotFound',
      message: 'configmaps "x" not found',
    });
  });

  test('modify retries on conflict, so that no increment is lost', async () => {
    await engine.registry.create('configmaps', 'default', configMap('counter', { n: '0' }), admin);
    const increment = () =>
      engine.registry.modify(
        settings('counter'),
        'object',
        (current) => ({ ...current, data: { n: String(Number(at(current, 'data', 'n')) + 1) } }),
        admin,
      );
    await Promise.all(Array.from({ length: 100 }, increment));
    expect(at(await engine.registry.get(settings('counter'), newest), 'data', 'n')).toBe('100');
  });

  test('modify with nothing to do writes nothing', async () => {
    await engine.registry.create('configmaps', 'default', configMap('a'), admin);
    const before = engine.store.status().revision;
    expect(await engine.registry.modify(settings('a'), 'object', () => undefined, admin)).toBeUndefined();
    expect(engine.store.status().revision).toBe(before);
  });

  test('a write from an earlier leadership term is rejected', async () => {
    const { leadership } = engine.store.status();
    if (leadership.kind !== 'leader') throw new Error('expected the memory store to be the leader');
    engine.store.elect('lead');
    const late = engine.registry.create('configmaps', 'default', configMap('a'), { ...admin, fence: leadership.fence });
    const rejection: unknown = await late.catch((error: unknown) => error);
    expect(rejection).toMatchObject({ code: 409, reason: 'Conflict', cause: { code: 'fenced' } });
  });

  test('without a quorum nothing is written, and the error says so', async () => {
    engine.store.elect({ leaderless: 'server-2 and server-3 do not answer' });
    expect(await rejectionOf(engine.registry.create('configmaps', 'default', configMap('a'), admin))).toEqual({
      code: 503,
      reason: 'ServiceUnavailable',
      message: 'no quorum: server-2 and server-3 do not answer; nothing was applied',
    });
  });
});

describe('finalizers', () => {
  test('keep a deleted object until the last one is removed', async () => {
    await engine.registry.create(
      'configmaps',
      'default',
      { metadata: { name: 'a', finalizers: ['example.com/x'] } },
      admin,
    );
    const marked = await engine.registry.delete(settings('a'), {}, admin);
    expect(marked?.metadata).toMatchObject({
      deletionTimestamp: '2026-05-02T10:00:00Z',
      deletionGracePeriodSeconds: 0,
      finalizers: ['example.com/x'],
    });
    const more = { ...marked, metadata: { ...marked?.metadata, finalizers: ['example.com/x', 'example.com/y'] } };
    expect(await rejectionOf(engine.registry.update(settings('a'), more, admin))).toMatchObject({ code: 422 });
    const freed = { ...marked, metadata: { ...marked?.metadata, finalizers: [] } };
    await engine.registry.update(settings('a'), freed, admin);
    expect(await rejectionOf(engine.registry.get(settings('a'), newest))).toMatchObject({ code: 404 });
  });

  test.each([
    ['Foreground', 'foregroundDeletion'],
    ['Orphan', 'orphan'],
  ] as const)('%s deletion leaves the object to the garbage collector', async (propagation, finalizer) => {
    await engine.registry.create('deployments.apps', 'default', deployment('web'), admin);
    const marked = await engine.registry.delete(web, { propagation }, admin);
    expect(marked?.metadata.finalizers).toEqual([finalizer]);
    expect(marked?.metadata.generation).toBe(2);
  });

  test('a second deletion that names no policy leaves the first one in force', async () => {
    await engine.registry.create('deployments.apps', 'default', deployment('web'), admin);
    await engine.registry.delete(web, { propagation: 'Orphan' }, admin);
    expect((await engine.registry.delete(web, {}, admin))?.metadata.finalizers).toEqual(['orphan']);
  });

  test('Background removes the finalizer of the garbage collector from a terminating object', async () => {
    await engine.registry.create('deployments.apps', 'default', deployment('web'), admin);
    await engine.registry.delete(web, { propagation: 'Foreground' }, admin);
    expect(await engine.registry.delete(web, { propagation: 'Background' }, admin)).toBeUndefined();
  });
});

describe('delete', () => {
  test('of an ordinary object is immediate', async () => {
    await engine.registry.create('configmaps', 'default', configMap('a'), admin);
    expect(await engine.registry.delete(settings('a'), {}, admin)).toBeUndefined();
    expect(await rejectionOf(engine.registry.delete(settings('a'), {}, admin))).toMatchObject({ code: 404 });
  });

  test.each([
    [{ uid: 'other' }, 'UID'],
    [{ resourceVersion: '1' }, 'ResourceVersion'],
  ])('is rejected when the precondition %o does not hold', async (preconditions, field) => {
    await engine.registry.create('configmaps', 'default', configMap('a'), admin);
    const rejection = await rejectionOf(engine.registry.delete(settings('a'), { preconditions }, admin));
    expect(rejection).toMatchObject({ code: 409, message: expect.stringContaining(`Precondition failed: ${field}`) });
  });

  test('of an unscheduled pod is immediate', async () => {
    await engine.registry.create('pods', 'default', pod('a'), admin);
    expect(
      await engine.registry.delete({ resource: 'pods', namespace: 'default', name: 'a' }, {}, admin),
    ).toBeUndefined();
  });

  test('of a running pod has a grace period, which can be shortened but not extended', async () => {
    const ref = { resource: 'pods', namespace: 'default', name: 'a' };
    const made = await engine.registry.create('pods', 'default', pod('a'), admin);
    await addNode(engine.registry);
    await engine.registry.bind('default', 'a', made.metadata.uid, 'n1', admin);
    const marked = await engine.registry.delete(ref, {}, admin);
    expect(marked?.metadata).toMatchObject({
      deletionTimestamp: '2026-05-02T10:00:30Z',
      deletionGracePeriodSeconds: 30,
    });
    engine.advanceClock(5_000);
    expect(
      (await engine.registry.delete(ref, { gracePeriodSeconds: 60 }, admin))?.metadata.deletionGracePeriodSeconds,
    ).toBe(30);
    expect((await engine.registry.delete(ref, { gracePeriodSeconds: 10 }, admin))?.metadata).toMatchObject({
      deletionTimestamp: '2026-05-02T10:00:10Z',
      deletionGracePeriodSeconds: 10,
    });
    expect(await engine.registry.delete(ref, { gracePeriodSeconds: 0 }, admin)).toBeUndefined();
  });

  test('of a finished pod is immediate', async () => {
    const ref = { resource: 'pods', namespace: 'default', name: 'a' };
    const made = await engine.registry.create('pods', 'default', pod('a'), admin);
    await addNode(engine.registry);
    await engine.registry.bind('default', 'a', made.metadata.uid, 'n1', admin);
    await engine.registry.modify(
      ref,
      'status',
      (now) => ({ ...now, status: { ...(now['status'] as object), phase: 'Succeeded' } }),
      admin,
    );
    expect(await engine.registry.delete(ref, {}, admin)).toBeUndefined();
  });
});
