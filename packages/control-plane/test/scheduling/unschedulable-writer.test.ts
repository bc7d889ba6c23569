import { notFound, type Pod, type Stored, serviceUnavailable } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { type PendingStatus, withPendingStatus } from '../../src/scheduling/pod-status-change.ts';
import { UnschedulableWriter } from '../../src/scheduling/unschedulable-writer.ts';
import { clusterPod } from './small-cluster.ts';

test.each([
  ['a store that does not answer is asked again', serviceUnavailable('no leader'), 3],
  ['a write to a deleted pod is not retried', notFound({ group: '', resource: 'pods' }, 'web'), 1],
])('%s', async (_name, failure, calls) => {
  const world = new FakeWorld();
  let asked = 0;
  const writer = new UnschedulableWriter({
    registry: {
      modify: async () => {
        asked += 1;
        throw failure;
      },
    },
    world,
    context: { requester: { user: 'system:kube-scheduler', groups: [] }, cause: 'scheduler' },
    onWritten: () => undefined,
    onFailed: () => undefined,
  });
  writer.report(clusterPod('web'), { message: 'no capacity' });
  for (let at = 0; at < 2; at += 1) {
    await new Promise((resolve) => setImmediate(resolve));
    await world.advance(1_000);
  }
  await writer.close();
  expect(asked).toBe(calls);
});

test('the same status is written once, but again if the pod was scheduled in between', async () => {
  const updates: string[] = [];
  const writer = new UnschedulableWriter({
    registry: { modify: async () => undefined as never },
    world: new FakeWorld(),
    context: { requester: { user: 'system:kube-scheduler', groups: [] }, cause: 'scheduler' },
    onWritten: (_pod, message) => updates.push(message),
    onFailed: (_pod, error) => updates.push(String(error)),
  });
  const pod = clusterPod('web');
  const report = async (message: string): Promise<void> => {
    writer.report(pod, { message });
    await new Promise((resolve) => setImmediate(resolve));
  };
  for (const message of ['no capacity', 'no capacity', 'no node', 'no capacity']) await report(message);
  expect(updates).toEqual(['no capacity', 'no node', 'no capacity']);
  writer.forget(pod.metadata.uid ?? '');
  await report('no capacity');
  expect(updates).toHaveLength(4);
  await writer.close();
});

/** The status of a pod after these updates, one a minute starting in 1970. */
function statusAfter(...updates: readonly PendingStatus[]): Pod['status'] {
  let pod = clusterPod('web') as Stored<Pod>;
  for (const [minute, status] of updates.entries())
    pod = (withPendingStatus(pod, 'web', status, minute * 60_000) ?? pod) as Stored<Pod>;
  return pod.status;
}

test('the transition time stays that of the first rejection when the reason changes', () => {
  expect(statusAfter({ message: 'no node' }, { message: 'no capacity' })?.conditions).toMatchObject([
    { message: 'no capacity', lastTransitionTime: '1970-01-01T00:00:00Z' },
  ]);
});

test('a nominated node is cleared even if the reason stays the same', () => {
  const nominated = { message: 'no capacity', nominatedNodeName: 'n1' };
  expect(statusAfter(nominated)?.nominatedNodeName).toBe('n1');
  expect(statusAfter(nominated, { message: 'no capacity' })).not.toHaveProperty('nominatedNodeName');
});
