import { ApiError, type Node, type Pod } from '@berth/api';
import { until } from '@berth/testing';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { objectOf } from '../../../../test/support/control-plane/scripted-agent.ts';
import { type GatewayFixture, openGatewayFixture } from './gateway-fixture.ts';
import { pod, putConfig, web } from './session-objects.ts';

let fixture: GatewayFixture;
beforeEach(async () => {
  fixture = await openGatewayFixture();
});
afterEach(async () => {
  await fixture[Symbol.asyncDispose]();
});

describe('changes', () => {
  test('a new pod and a metadata change are sent, but a status change is not', async () => {
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    const created = await fixture.registry.put(web, pod('n1'));
    const first = objectOf<Pod>((await agent.next('pod')).pod);
    expect(first.metadata.uid).toBe(created.metadata.uid);
    await fixture.registry.put(web, { ...pod('n1'), status: { phase: 'Running' } });
    await fixture.registry.put(web, pod('n1', {}, { labels: { a: 'b' } }));
    const second = objectOf<Pod>((await agent.next('pod')).pod);
    expect(second.metadata.labels).toEqual({ a: 'b' });
  });

  test('a pod is sent again when its readiness gate changes, but not for other conditions', async () => {
    const gate = 'example.com/registered';
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    const gated = pod('n1', { readinessGates: [{ conditionType: gate }] });
    const put = (...conditions: readonly { readonly type: string; readonly status: string }[]) =>
      fixture.registry.put(web, { ...gated, status: { conditions } });
    await put();
    await agent.next('pod');
    for (const status of ['True', 'False']) {
      await put({ type: gate, status });
      await fixture.registry.put({ ...web, name: `after-${status.toLowerCase()}` }, pod('n1'));
      expect(objectOf<Pod>((await agent.next('pod')).pod).status?.conditions).toEqual([{ type: gate, status }]);
      await agent.next('pod');
    }
    await put({ type: gate, status: 'False' }, { type: 'Ready', status: 'False' });
    await fixture.registry.put({ ...web, name: 'last' }, pod('n1'));
    expect(objectOf<Pod>((await agent.next('pod')).pod).metadata.name).toBe('last');
  });

  test('a deleted pod is reported as gone, together with the objects that only it referred to', async () => {
    await putConfig(fixture, 'secrets', 'password');
    await fixture.registry.put(web, pod('n1', { imagePullSecrets: [{ name: 'password' }] }));
    await fixture.cache.waitFor(fixture.store.status().revision);
    const agent = await fixture.agent('n1');
    agent.hello();
    const { uid } = objectOf<Pod>((await agent.next('pod')).pod).metadata;
    await agent.next('synced');
    await fixture.registry.remove(web);
    expect((await agent.next('podGone')).uid).toBe(uid);
    expect(await agent.next('configGone')).toEqual({ kind: 'Secret', namespace: 'default', name: 'password' });
    await putConfig(fixture, 'secrets', 'password', { data: { changed: 'yes' } });
    await fixture.registry.put({ ...web, name: 'last' }, pod('n1'));
    await agent.next('pod');
    const secrets = agent.received.filter(
      ({ $case, value }) => $case === 'config' && (value as { kind: string }).kind === 'Secret',
    );
    expect(secrets).toHaveLength(1);
  });

  test('a pod that was replaced under the same name is reported as gone before the new one is sent', async () => {
    await fixture.registry.put(web, pod('n1', {}, { uid: 'first' }));
    await fixture.cache.waitFor(fixture.store.status().revision);
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    await fixture.registry.put(web, pod('n1', {}, { uid: 'second' }));
    expect((await agent.next('podGone')).uid).toBe('first');
    expect(objectOf<Pod>((await agent.next('pod')).pod).metadata.uid).toBe('second');
  });

  test('a changed Secret of a pod is sent again, one that appears later is sent then', async () => {
    await putConfig(fixture, 'secrets', 'password', { data: { a: 'MQ==' } });
    const volumes = [
      { name: 'v', secret: { secretName: 'password' } },
      { name: 'w', configMap: { name: 'later' } },
    ];
    await fixture.registry.put(web, pod('n1', { volumes }));
    await fixture.cache.waitFor(fixture.store.status().revision);
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    await putConfig(fixture, 'secrets', 'password', { data: { a: 'Mg==' } });
    const secret = await agent.next('config');
    expect(objectOf(secret.object)).toMatchObject({ data: { a: 'Mg==' } });
    await putConfig(fixture, 'configmaps', 'later', { data: { b: 'c' } });
    expect((await agent.next('config')).kind).toBe('ConfigMap');
  });

  test('deleting the Node closes the session, and the agent registers again', async () => {
    const agent = await fixture.agent('n1');
    agent.hello();
    await fixture.settled<Node>('nodes', 'n1', ({ status }) => status?.conditions !== undefined);
    await fixture.registry.remove({ resource: 'nodes', name: 'n1' });
    expect((await agent.end())?.details).toBe('the Node object was deleted');
    const again = await fixture.agent('n1');
    again.hello();
    await again.next('node');
  });
});

describe('the status of pods', () => {
  test('a pod that is marked as lost while its agent has a session is requested again', async () => {
    const { uid } = (await fixture.registry.put(web, pod('n1'))).metadata;
    await fixture.registry.put({ ...web, name: 'elsewhere' }, pod('n2'));
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    const lost = { reason: 'NodeLost', conditions: [{ type: 'Ready', status: 'False', reason: 'NodeLost' }] };
    await fixture.registry.put({ ...web, name: 'elsewhere' }, { ...pod('n2'), status: lost });
    await fixture.registry.put(web, { ...pod('n1'), status: lost });
    expect(await agent.next('reportPod')).toEqual({ uid });
    const ready = { type: 'Ready', status: 'True' };
    agent.podStatus({ namespace: 'default', name: 'web', uid }, { phase: 'Running', conditions: [ready] });
    const { status: written } = await fixture.settled<Pod>(
      'pods',
      'default/web',
      (now) => now.status?.phase === 'Running',
    );
    expect(written).toEqual({ phase: 'Running', conditions: [ready] });
    expect(agent.received.filter(({ $case }) => $case === 'reportPod')).toHaveLength(1);
  });

  test("is written, keeps other writers' conditions, and cannot affect pods of other nodes", async () => {
    const scheduled = { type: 'PodScheduled', status: 'True' };
    const mine = await fixture.registry.put(web, {
      ...pod('n1'),
      status: { phase: 'Pending', qosClass: 'Burstable', conditions: [scheduled] },
    });
    const theirs = await fixture.registry.put({ ...web, name: 'other' }, pod('n2'));
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    const { uid } = theirs.metadata;
    agent.podStatus({ namespace: 'default', name: 'other', uid }, { phase: 'Failed' });
    agent.podStatus({ namespace: 'default', name: 'web', uid: 'an earlier one' }, { phase: 'Failed' });
    const ready = { type: 'Ready', status: 'True' };
    agent.podStatus(
      { namespace: 'default', name: 'web', uid: mine.metadata.uid },
      { phase: 'Running', conditions: [ready] },
    );
    const written = await fixture.settled<Pod>('pods', 'default/web', ({ status }) => status?.phase === 'Running');
    expect(written.status).toEqual({ phase: 'Running', qosClass: 'Burstable', conditions: [ready, scheduled] });
    expect(fixture.cache.of('pods').get('default/other')).not.toHaveProperty('status');
  });

  test('drops the resize conditions once the agent stops reporting them', async () => {
    const conditions = ['PodResizePending', 'PodResizeInProgress'].map((type) => ({ type, status: 'True' }));
    const { uid } = (await fixture.registry.put(web, { ...pod('n1'), status: { phase: 'Pending', conditions } }))
      .metadata;
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    const ready = { type: 'Ready', status: 'True' };
    agent.podStatus({ namespace: 'default', name: 'web', uid }, { phase: 'Running', conditions: [ready] });
    const written = await fixture.settled<Pod>('pods', 'default/web', ({ status }) => status?.phase === 'Running');
    expect(written.status?.conditions).toEqual([ready]);
  });

  test('only the latest report of a burst is written, and failed writes are retried', async () => {
    const { uid } = (await fixture.registry.put(web, pod('n1'))).metadata;
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    await fixture.settled<Node>('nodes', 'n1', ({ status }) => status?.conditions !== undefined);
    fixture.registry.fail(new ApiError('ServiceUnavailable', 'no quorum'));
    for (let restart = 1; restart <= 50; restart++)
      agent.podStatus({ namespace: 'default', name: 'web', uid }, { phase: 'Running', message: `restart ${restart}` });
    agent.send({ $case: 'heartbeat', value: { sequence: 1 } });
    await agent.next('heartbeatAck');
    fixture.registry.fail(undefined);
    await fixture.settled<Pod>('pods', 'default/web', ({ status }) => status?.message === 'restart 50');
    expect(fixture.registry.writes.filter((entry) => entry === 'status pods/default/web')).toHaveLength(1);
  });

  test('a terminal phase is final', async () => {
    const { uid } = (await fixture.registry.put(web, { ...pod('n1'), status: { phase: 'Succeeded' } })).metadata;
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    const seen = new Set<string | undefined>();
    fixture.cache.onChange(({ after, resource }) => {
      if (resource === 'pods') seen.add((after as unknown as Pod | undefined)?.status?.phase);
    });
    agent.podStatus({ namespace: 'default', name: 'web', uid }, { phase: 'Running' });
    // Wait for its own write, so that the next report cannot replace it.
    await until(
      () => fixture.registry.writes.includes('status pods/default/web'),
      () => agent.roundTrip(),
    );
    agent.podStatus({ namespace: 'default', name: 'web', uid }, { phase: 'Succeeded', message: 'done' });
    const written = await fixture.settled<Pod>('pods', 'default/web', ({ status }) => status?.message === 'done');
    expect(written.status?.phase).toBe('Succeeded');
    expect([...seen]).toEqual(['Succeeded']);
  });

  test('a terminating pod is deleted when its agent reports it gone; other pods are not', async () => {
    const { uid } = (await fixture.registry.put(web, pod('n1'))).metadata;
    const agent = await fixture.agent('n1');
    agent.hello();
    await agent.next('synced');
    const gone = {
      $case: 'podStatus',
      value: { namespace: 'default', name: 'web', uid, status: Buffer.alloc(0), gone: true },
    } as const;
    agent.send(gone);
    await until(
      () => fixture.registry.reads > 0,
      () => agent.roundTrip(),
    );
    await fixture.registry.put(web, pod('n1', {}, { deletionTimestamp: '2026-01-01T00:00:00Z' }));
    await agent.next('pod', ({ pod: bytes }) => objectOf<Pod>(bytes).metadata.deletionTimestamp !== undefined);
    agent.send(gone);
    await agent.next('podGone');
    expect(fixture.cache.of('pods').get('default/web')).toBeUndefined();
    expect(fixture.registry.writes.filter((entry) => entry === 'delete pods/default/web')).toHaveLength(1);
  });
});

test('events of an agent are recorded for pods of its node only', async () => {
  const { uid } = (await fixture.registry.put(web, pod('n1'))).metadata;
  const other = await fixture.registry.put({ ...web, name: 'other' }, pod('n2'));
  const agent = await fixture.agent('n1');
  agent.hello();
  await agent.next('synced');
  const event = {
    namespace: 'default',
    podName: 'web',
    podUid: uid,
    fieldPath: 'spec.containers{c}',
    type: 'Warning',
    reason: 'BackOff',
    message: 'waits',
  };
  agent.send({ $case: 'event', value: { ...event, podName: 'other', podUid: other.metadata.uid } });
  agent.send({ $case: 'event', value: event });
  agent.send({ $case: 'heartbeat', value: { sequence: 1 } });
  await agent.next('heartbeatAck');
  expect(fixture.events).toEqual([
    {
      about: expect.objectContaining({
        kind: 'Pod',
        namespace: 'default',
        name: 'web',
        uid,
        fieldPath: 'spec.containers{c}',
      }),
      type: 'Warning',
      reason: 'BackOff',
      message: 'waits',
      component: 'berth-agent',
      host: 'n1',
    },
  ]);
});
