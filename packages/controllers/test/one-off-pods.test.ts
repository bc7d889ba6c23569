import { formatTime, oneOffLabel } from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import type { Now } from '../src/controller.ts';
import { podsBehind } from '../src/endpoints/service-pods.ts';
import { podGarbageCollector } from '../src/pod-garbage-collector.ts';

function withPod(isOneOff: boolean, status: object): FakeCluster {
  const cluster = new FakeCluster();
  const labels = { app: 'web', ...(isOneOff && { [oneOffLabel]: 'true' }) };
  cluster.create('pods', { metadata: { name: 'a', namespace: 'default', labels }, spec: { containers: [] }, status });
  return cluster;
}

test('no Service selects a one-off pod', () => {
  const service = { metadata: { namespace: 'default' }, spec: { selector: { app: 'web' } } } as never;
  const counts = [true, false].map((each) => podsBehind(service, withPod(each, { podIP: '10.0.0.5' })).length);
  expect(counts).toEqual([0, 1]);
});

const endMs = Date.UTC(2040, 0);
const finished = { phase: 'Failed', containerStatuses: [{ state: { terminated: { finishedAt: formatTime(endMs) } } }] };

test.each([
  ['a detached command that runs stays', true, { phase: 'Running' }, 600, []],
  ['one that has just finished stays', true, finished, 599, []],
  ['it is deleted after ten minutes', true, finished, 600, ['delete']],
  ['another pod stays', false, finished, 600, []],
])('%s', (_title, isOneOff, status, seconds, kinds) => {
  const collector = podGarbageCollector({ lostPodLifetimeMs: 1, terminatedPodsMax: 10 });
  const { writes } = collector.reconcile(withPod(isOneOff, status), 'default/a', {
    wallMs: endMs + seconds * 1_000,
  } as Now);
  expect(writes.map(({ kind }) => kind)).toEqual(kinds);
});
