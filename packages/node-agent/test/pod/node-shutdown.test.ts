import type { Pod } from '@berth/api';
import { expect, test } from 'vitest';
import { silentLog } from '../../src/logging/log.ts';
import { stopPodsInOrder } from '../../src/pod/node-shutdown.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

const images = { sandbox: {}, web: {}, slow: { ignoresSignals: true } };

function podOf(name: string, priority: number, image: string, kind?: string): Pod {
  const ownerReferences =
    kind === undefined ? [] : [{ apiVersion: 'apps/v1', kind, name, uid: name, controller: true }];
  const spec = { priority, terminationGracePeriodSeconds: 600, containers: [{ name, image }] };
  return aPod(spec, { name, uid: name, ownerReferences });
}

async function shutDown(node: FakeNode, pods: readonly Pod[]): Promise<{ isDone: boolean }> {
  await node.boot();
  for (const pod of pods) node.podManager.assign(pod);
  await node.world.advance(100);
  const state = { isDone: false };
  const { podManager, world } = node;
  void stopPodsInOrder({ podManager, world, budgetMs: 30_000, log: silentLog }).then(() => {
    state.isDone = true;
  });
  return state;
}

const signals = (node: FakeNode) => node.engine.calls.filter((call) => call.startsWith('signal'));
const condition = (node: FakeNode, name: string, wanted: string) =>
  node.status(name).conditions?.find(({ type }) => type === wanted);

test('pods stop in order of priority, and those that ignore the signal are killed within the budget', async () => {
  await using node = new FakeNode({ images });
  const state = await shutDown(node, [
    podOf('high', 100, 'slow', 'StatefulSet'),
    podOf('daemon', 0, 'web', 'DaemonSet'),
    podOf('low', 0, 'slow', 'ReplicaSet'),
  ]);
  await node.world.advance(9_000);
  expect(signals(node)).toEqual(['signal SIGTERM low/0']);
  // A final phase would let its controller replace it while it runs.
  expect(node.status('low').phase).toBe('Running');
  expect(condition(node, 'low', 'Ready')).toMatchObject({ status: 'False', reason: 'NodeShutdown' });
  expect(condition(node, 'high', 'Ready')?.status).toBe('True');
  await node.world.advance(20_000);
  expect(signals(node).slice(1).toSorted()).toEqual([
    'signal SIGKILL low/0',
    'signal SIGTERM daemon/0',
    'signal SIGTERM high/0',
  ]);
  expect(signals(node).at(-1)).toBe('signal SIGTERM high/0');
  await node.world.advance(1_500);
  expect([state.isDone, signals(node).at(-1)]).toEqual([true, 'signal SIGKILL high/0']);
  for (const name of ['low', 'high']) {
    expect(node.status(name)).toMatchObject({
      phase: 'Failed',
      reason: 'Terminated',
      message: expect.stringContaining('node shutdown'),
    });
    expect(condition(node, name, 'DisruptionTarget')?.status).toBe('True');
  }
});

test('a pod leaves its Services before it gets the stop signal', async () => {
  await using node = new FakeNode({ images });
  node.served.add('10.244.0.2');
  await shutDown(node, [podOf('web', 0, 'web', 'ReplicaSet')]);
  await node.world.advance(2_000);
  expect(signals(node)).toEqual([]);
  node.served.clear();
  await node.world.advance(500);
  expect(signals(node)).toEqual(['signal SIGTERM web/0']);
});

test('a pod that arrives during the shutdown does not start', async () => {
  await using node = new FakeNode({ images });
  await shutDown(node, [podOf('low', 0, 'slow', 'ReplicaSet')]);
  node.podManager.assign(podOf('late', 0, 'web', 'ReplicaSet'));
  await node.world.advance(31_000);
  expect(node.table.ofPod('late')).toEqual([]);
  expect(node.status('late')).toMatchObject({ phase: 'Failed', reason: 'Terminated' });
});

test('a pod without a controller is stopped, and runs again after the boot', async () => {
  await using node = new FakeNode({ images });
  const pod = podOf('bare', 0, 'web');
  const state = await shutDown(node, [pod]);
  await node.world.advance(1_000);
  expect([state.isDone, node.podManager.isRunning('bare')]).toEqual([true, false]);
  expect(node.events).toContainEqual(expect.objectContaining({ reason: 'NodeShutdown' }));
  await node.kill();
  await node.run({ ...pod, status: node.status('bare') });
  await node.world.advance(20_000);
  expect([node.podManager.isRunning('bare'), condition(node, 'bare', 'Ready')?.status]).toEqual([true, 'True']);
});

test('a container that has restarted before is reported as terminated after the shutdown', async () => {
  await using node = new FakeNode({ images });
  const pod = await node.run(podOf('web', 0, 'web', 'ReplicaSet'));
  node.engine.end(node.idOf(pod, 'web'), 1);
  await node.world.advance(100);
  node.podManager.shutDown('web', 'stop');
  await node.world.advance(5_000);
  expect(node.status('web')).toMatchObject({
    phase: 'Failed',
    containerStatuses: [{ restartCount: 1, state: { terminated: { exitCode: 143 } } }],
  });
});
