import { formatTime, type Pod, resources } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { evictablePods } from '../../src/scheduling/evictable-pods.ts';
import { RebalanceLoop, type RebalanceLoopOptions } from '../../src/scheduling/rebalance-loop.ts';

const minute = 60_000;

function podOf(name: string, spec: Partial<Pod['spec']> = {}, ready = 'True', createdMs = 0): Pod {
  const ownerReferences = [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid: 'web', controller: true }];
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, uid: name, ownerReferences, creationTimestamp: formatTime(createdMs) },
    spec: { containers: [], nodeName: 'a', ...spec },
    status: { phase: 'Running', conditions: [{ type: 'Ready', status: ready }] },
  };
}

/** A cache with one ReplicaSet of two replicas, and the nodes `a`, `b`, `cordoned` and `tainted`. */
function cacheOf(pods: readonly Pod[], readySinceMs = 0): RebalanceLoopOptions['cache'] {
  const status = { conditions: [{ type: 'Ready', lastTransitionTime: formatTime(readySinceMs) }] };
  const specs: Record<string, object> = {
    cordoned: { unschedulable: true },
    tainted: { taints: [{ key: 'k', effect: 'NoSchedule' }] },
  };
  const lists = new Map<unknown, readonly object[]>([
    [resources.pods, pods],
    [resources.replicaSets, [{ metadata: { uid: 'web' }, spec: { replicas: 2 } }]],
  ]);
  const of = (kind: unknown) => ({
    list: () => lists.get(kind) ?? [],
    get: (name: string) => ({ spec: specs[name] ?? {}, status }),
  });
  return { synced: true, of } as unknown as RebalanceLoopOptions['cache'];
}

test.each<[string, readonly Pod[], readonly string[]]>([
  ['a healthy workload', [podOf('p1'), podOf('p2')], ['p1', 'p2']],
  ['a missing replica', [podOf('p1')], []],
  ['a replica that is not ready', [podOf('p1'), podOf('p2', {}, 'False')], []],
  ['local data', [podOf('p1'), podOf('p2', { volumes: [{ name: 'v', emptyDir: {} }] })], ['p1']],
  ['closed nodes', [podOf('p1', { nodeName: 'cordoned' }), podOf('p2', { nodeName: 'tainted' })], []],
  ['no controller', [{ ...podOf('p1'), metadata: { uid: 'p1' } }], []],
])('the evictable pods with %s', (_title, pods, uids) => {
  expect([...evictablePods(cacheOf(pods))]).toEqual(uids);
});

test('the controller waits for a stable node, and leaves a workload alone after a replacement returned', async () => {
  const world = new FakeWorld();
  const pods = [podOf('p1'), podOf('p2')];
  const evicted: string[] = [];
  await using _loop = new RebalanceLoop({
    everyMs: minute,
    cache: cacheOf(pods, world.clock.wallMs()),
    questions: {
      async rebalance({ among = new Set<string>() }) {
        const move = { namespace: '', owner: 'web', from: 'a', to: 'b', gain: 200 };
        const moves = [...among].map((uid) => ({ ...move, name: uid, uid }));
        return { revision: 1, answer: { moves, heldByBudgets: 0, isLimited: false } };
      },
    },
    registry: {
      async evict({ name }) {
        evicted.push(name);
        pods[0] = podOf('p3', {}, 'True', world.clock.wallMs());
      },
    },
    recordEvent: () => undefined,
    fence: {} as RebalanceLoopOptions['fence'],
    world,
    log: { info: () => undefined },
  });
  await world.advance(4 * minute);
  expect(evicted).toEqual([]);
  await world.advance(60 * minute);
  expect(evicted).toEqual(['p1']);
});
