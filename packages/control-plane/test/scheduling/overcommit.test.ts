import type { Pod, Stored } from '@berth/api';
import { createRegistry, openObjectCache, type Registry } from '@berth/registry';
import type { Store } from '@berth/store';
import { realWorld } from '@berth/world';
import * as fc from 'fast-check';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import {
  addNode,
  admin,
  at,
  type Fixture,
  newest,
  openTestRegistry,
  pod,
  rejectionOf,
} from '../../../../test/support/registry/registry-fixture.ts';
import { slowStore } from '../../../../test/support/registry/slow-store.ts';
import { nodeCapacity } from '../../src/scheduling/binding-reservations.ts';

let engine: Fixture;
beforeEach(async () => {
  engine = await openTestRegistry({ admission: (cache) => [nodeCapacity(cache)] });
});
afterEach(() => engine[Symbol.asyncDispose]());

async function addPod(name: string, requests: object, { limits = {}, nodeName = '' } = {}): Promise<string> {
  const spec = { containers: [{ name: 'c', image: 'web:1', resources: { requests, limits } }], nodeName };
  return (await engine.registry.create('pods', 'default', pod(name, spec), admin)).metadata.uid;
}

async function bind(name: string, nodeName = 'n1', annotations: Readonly<Record<string, string>> = {}): Promise<void> {
  const binding = { namespace: 'default', pod: name, nodeName, annotations };
  await engine.registry.typed.bind(binding, admin);
}

const nodeOf = async (name: string): Promise<unknown> =>
  at(await engine.registry.get({ resource: 'pods', namespace: 'default', name }, newest), 'spec', 'nodeName');

describe('a binding', () => {
  test('to a node without capacity is rejected and names the missing resource', async () => {
    await addNode(engine.registry, 'n1', { cpu: '2' });
    await addPod('a', { cpu: '1500m' });
    await addPod('b', { cpu: '1' });
    await bind('a');
    expect(await rejectionOf(bind('b'))).toEqual({
      code: 409,
      reason: 'Conflict',
      message:
        'Operation cannot be fulfilled on pods/binding "b": the pod does not fit on node n1: ' +
        'Insufficient cpu: requested 1, 500m of 2 is free',
    });
    expect(await nodeOf('b')).toBeUndefined();
  });

  test('can use the capacity of a finished or deleted pod', async () => {
    await addNode(engine.registry, 'n1', { cpu: '1' });
    for (const name of ['a', 'b', 'c']) await addPod(name, { cpu: '1' });
    await bind('a');
    const ref = { resource: 'pods', namespace: 'default', name: 'a' };
    const ended = (now: object) => ({ ...now, status: { ...(now as Pod).status, phase: 'Succeeded' } });
    await engine.registry.modify(ref, 'status', ended, admin);
    await bind('b');
    expect(await rejectionOf(bind('c'))).toMatchObject({ code: 409 });
    await engine.registry.delete({ ...ref, name: 'b' }, { gracePeriodSeconds: 0 }, admin);
    await bind('c');
    expect(await nodeOf('c')).toBe('n1');
  });

  test('to a missing or cordoned node is rejected', async () => {
    await addPod('a', {});
    const rejection = 'Operation cannot be fulfilled on pods/binding "a"';
    expect((await rejectionOf(bind('a', 'n9'))).message).toBe(`${rejection}: node n9 does not exist`);
    expect((await rejectionOf(bind('a', 'n/9'))).message).toBe(`${rejection}: node n/9 does not exist`);
    await addNode(engine.registry);
    const cordoned = (node: object) => ({ ...node, spec: { ...(node as Pod).spec, unschedulable: true } });
    await engine.registry.modify({ resource: 'nodes', name: 'n1' }, 'object', cordoned, admin);
    expect((await rejectionOf(bind('a'))).message).toBe(
      `${rejection}: the pod does not fit on node n1: the node is unschedulable`,
    );
  });

  test('counts pods that were created with a node name', async () => {
    await addNode(engine.registry, 'n1', { cpu: '2' });
    await addPod('static', { cpu: '2' }, { nodeName: 'n1' });
    await addPod('a', { cpu: '1' });
    expect((await rejectionOf(bind('a'))).message).toContain('requested 1, 0 of 2 is free');
  });

  test('assigns devices if none were chosen, and never one that is in use', async () => {
    await addNode(engine.registry, 'n1', { 'berth.dev/gpu': '2' });
    const gpu = { 'berth.dev/gpu': '1' };
    for (const name of ['a', 'b', 'c']) await addPod(name, gpu, { limits: gpu });
    await bind('a', 'n1', { 'berth.dev/devices': '{"berth.dev/gpu":[1]}' });
    expect((await rejectionOf(bind('b', 'n1', { 'berth.dev/devices': '{"berth.dev/gpu":[1]}' }))).message).toContain(
      'requested 1000/1000 of device 1, 0/1000 is free',
    );
    await bind('b');
    const bound = await engine.registry.get({ resource: 'pods', namespace: 'default', name: 'b' }, newest);
    expect(bound.metadata.annotations).toEqual({ 'berth.dev/devices': '{"berth.dev/gpu":[0]}' });
    expect((await rejectionOf(bind('c'))).message).toContain('Insufficient berth.dev/gpu');
  });

  test('gives pods that are bound in the same moment different devices', async () => {
    await addNode(engine.registry, 'n1', { 'berth.dev/gpu': '3' });
    const gpu = { 'berth.dev/gpu': '1' };
    const names = ['a', 'b', 'c', 'd'];
    for (const name of names) await addPod(name, gpu, { limits: gpu });
    const results = await Promise.allSettled(names.map((name) => bind(name)));
    expect(results.filter(({ status }) => status === 'fulfilled')).toHaveLength(3);
    const { items } = await engine.registry.list('pods', 'default', newest);
    const given = items.flatMap(({ metadata }) => metadata.annotations?.['berth.dev/devices'] ?? []);
    expect(given.sort()).toEqual(['{"berth.dev/gpu":[0]}', '{"berth.dev/gpu":[1]}', '{"berth.dev/gpu":[2]}']);
  });

  test('that is a dry run reserves no capacity', async () => {
    await addNode(engine.registry, 'n1', { cpu: '1' });
    for (const name of ['a', 'b']) await addPod(name, { cpu: '1' });
    await engine.registry.typed.bind({ namespace: 'default', pod: 'a', nodeName: 'n1' }, { ...admin, dryRun: true });
    await bind('b');
    expect([await nodeOf('a'), await nodeOf('b')]).toEqual([undefined, 'n1']);
  });

  test('to a new node with the name of a deleted one can use its full capacity', async () => {
    await addNode(engine.registry, 'n1', { cpu: '1' });
    for (const name of ['a', 'b']) await addPod(name, { cpu: '1' });
    await bind('a');
    await engine.registry.delete({ resource: 'nodes', name: 'n1' }, {}, admin);
    await engine.registry.delete(
      { resource: 'pods', namespace: 'default', name: 'a' },
      { gracePeriodSeconds: 0 },
      admin,
    );
    await addNode(engine.registry, 'n1', { cpu: '1' });
    await bind('b');
    expect(await nodeOf('b')).toBe('n1');
  });
});

test('hundreds of concurrent bindings to one node through one server each succeed on the first attempt', async () => {
  await addNode(engine.registry, 'n1', { pods: '100' });
  let transactions = 0;
  const counting = new Proxy<Store>(engine.store, {
    get(target, name) {
      if (name === 'txn') transactions += 1;
      const value: unknown = Reflect.get(target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
  const registry = createRegistry({ store: counting, world: realWorld, admission: [nodeCapacity(engine.cache)] });
  const names = Array.from({ length: 100 }, (_, at) => `p${at}`);
  const uids = await Promise.all(names.map((name) => addPod(name, { cpu: '10m' })));
  transactions = 0;
  await Promise.all(
    names.map((name, at) =>
      registry.bind({ namespace: 'default', pod: name, uid: uids[at] ?? '', nodeName: 'n1' }, admin),
    ),
  );
  expect(transactions).toBe(100);
});

/** The cores of each node in the concurrency tests. */
const cores = 7;

interface Attempt {
  readonly cpu: number;
  readonly server: number;
  readonly node: number;
}

/** Cycles through pre-generated random numbers. */
function cycle(numbers: readonly number[]): () => number {
  let next = 0;
  return () => numbers[next++ % numbers.length] ?? 0;
}

/** The cores in use on each node. */
async function usedOf({ registry }: Fixture): Promise<readonly number[]> {
  const { items } = await registry.list('pods', 'default', newest);
  return ['n0', 'n1'].map((name) =>
    (items as unknown as readonly Stored<Pod>[])
      .filter(({ spec }) => spec.nodeName === name)
      .reduce((sum, { spec }) => sum + Number(spec.containers[0]?.resources?.requests?.['cpu']), 0),
  );
}

/** Runs all bindings concurrently, through servers whose caches lag by different amounts. */
async function bindConcurrently(tries: readonly Attempt[], delays: readonly (readonly number[])[]): Promise<void> {
  await using fixture = await openTestRegistry({ admission: (cache) => [nodeCapacity(cache)] });
  const caches = delays.map((each) => {
    const store = slowStore(fixture.store, cycle(each));
    return { store, cache: openObjectCache({ store, world: realWorld }) };
  });
  const servers = caches.map(({ store, cache }) =>
    createRegistry({ store, world: realWorld, admission: [nodeCapacity(cache)] }),
  );
  for (const name of ['n0', 'n1']) await addNode(fixture.registry, name, { cpu: `${cores}` });
  const made = await Promise.all(
    tries.map(({ cpu }, at) => {
      const containers = [{ name: 'c', image: 'web:1', resources: { requests: { cpu: `${cpu}` } } }];
      return fixture.registry.create('pods', 'default', pod(`p${at}`, { containers }), admin);
    }),
  );
  const attempt = async ({ server, node }: Attempt, at: number): Promise<void> => {
    const { name, uid } = made[at]?.metadata ?? { name: '', uid: '' };
    await (servers[server] as Registry).bind({ namespace: 'default', pod: name, uid, nodeName: `n${node}` }, admin);
  };
  const results = await Promise.allSettled(tries.map(attempt));
  let used = await usedOf(fixture);
  for (const sum of used) expect(sum).toBeLessThanOrEqual(cores);
  for (const [at, result] of results.entries()) {
    if (result.status === 'fulfilled') continue;
    expect(result.reason).toMatchObject({ reason: 'Conflict' });
    // A retry without concurrency succeeds exactly if the pod fits.
    const { cpu, node } = tries[at] as Attempt;
    const [again] = await Promise.allSettled([attempt(tries[at] as Attempt, at)]);
    expect(again?.status).toBe((used[node] ?? 0) + cpu > cores ? 'rejected' : 'fulfilled');
    used = await usedOf(fixture);
  }
  for (const { cache } of caches) await cache[Symbol.asyncDispose]();
}

test('three servers that bind concurrently never overcommit a node, and eventually accept everything that fits', async () => {
  const tries = fc.array(
    fc.record({ cpu: fc.integer({ min: 1, max: 2 }), server: fc.nat(2), node: fc.constantFrom(0, 0, 0, 1) }),
    {
      minLength: 6,
      maxLength: 20,
    },
  );
  const delays = fc.array(fc.array(fc.nat(4), { minLength: 1, maxLength: 5 }), { minLength: 3, maxLength: 3 });
  await fc.assert(fc.property(tries, delays, bindConcurrently), { numRuns: 40 });
});
