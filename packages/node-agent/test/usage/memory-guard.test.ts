import type { Container, Pod } from '@berth/api';
import { databaseKindOfImage } from '@berth/api/databases';
import { expect, test } from 'vitest';
import { parseAgentOptions } from '../../src/agent-flags.ts';
import { silentLog } from '../../src/logging/log.ts';
import { NodeWatch } from '../../src/node/node-watch.ts';
import { MemoryGuard, type MemoryGuardOptions } from '../../src/usage/memory-guard.ts';
import { aPod, FakeNode } from '../support/fake-node.ts';

const MiB = 2 ** 20;
const burstable = { requests: { memory: '100Mi' } };
const guaranteed = { requests: { cpu: '1', memory: '1Gi' }, limits: { cpu: '1', memory: '1Gi' } };

function podOf(name: string, priority: number, resources: Container['resources'] = {}): Pod {
  return aPod({ priority, containers: [{ name, image: 'web', resources }] }, { name, uid: name });
}

async function start(node: FakeNode, pods: readonly Pod[]): Promise<string[]> {
  await node.boot();
  for (const pod of pods) node.podManager.assign(pod);
  await node.world.advance(100);
  return [];
}

function guardOf(node: FakeNode, evicted: string[], options: Partial<MemoryGuardOptions>): MemoryGuard {
  return new MemoryGuard({
    thresholdBytes: 100 * MiB,
    availableBytes: async () => 50 * MiB,
    pods: () => node.podManager.reported(),
    usedBytes: async (uid) => (uid === 'large' ? 900 : 200) * MiB,
    isRunning: (uid) => node.podManager.isRunning(uid),
    evict(uid, message) {
      evicted.push(uid);
      node.podManager.evict(uid, message);
    },
    lock: async () => new DisposableStack(),
    world: node.world,
    log: silentLog,
    ...options,
  });
}

test('pods are evicted by use above requests, priority and QoS class, and critical pods never', async () => {
  await using node = new FakeNode();
  const evicted = await start(node, [
    podOf('critical', 2_000_000_000),
    podOf('within', -5, guaranteed),
    podOf('important', 10),
    podOf('small', 0, burstable),
    podOf('large', 0, burstable),
    podOf('best-effort', 0),
  ]);
  let available = 100 * MiB;
  using _guard = guardOf(node, evicted, { availableBytes: async () => available });
  await node.world.advance(10_000);
  expect(evicted).toEqual([]);
  available = 50 * MiB;
  await node.world.advance(60_000);
  expect(evicted).toEqual(['best-effort', 'large', 'small', 'important', 'within']);
  const message = expect.stringContaining('low on resource: memory');
  expect(node.status('large')).toMatchObject({ phase: 'Failed', reason: 'Evicted', message });
});

test("a stack's database is evicted only if it belongs to a copy", async () => {
  await using node = new FakeNode();
  const pods = ['large', 'copy', 'web'].map((name) => podOf(name, 0));
  const evicted = await start(node, pods);
  const databases = [{ kind: databaseKindOfImage('postgres') ?? expect.unreachable(), directory: '/data' }];
  for (const pod of pods.slice(0, 2)) {
    const { name = '' } = pod.metadata;
    node.podManager.probed(name, node.idOf(pod, name), { databases });
  }
  using _guard = guardOf(node, evicted, { isCopy: ({ metadata }) => metadata.name === 'copy' });
  await node.world.advance(60_000);
  expect(evicted).toEqual(['copy', 'web']);
});

test('of the agents that share a machine, only one evicts if that frees enough memory', async () => {
  await using node = new FakeNode();
  const names = ['a', 'b', 'c'];
  const evicted = await start(
    node,
    names.map((name) => podOf(name, 0)),
  );
  let isLocked = false;
  const lock = async (): Promise<Disposable | undefined> => {
    if (isLocked) return undefined;
    isLocked = true;
    return {
      [Symbol.dispose]() {
        isLocked = false;
      },
    };
  };
  // The memory is free a moment after the first eviction.
  let freedAtMs = Number.POSITIVE_INFINITY;
  const availableBytes = async (): Promise<number> => {
    const nowMs = node.world.clock.monotonicMs();
    if (evicted.length > 0) freedAtMs = Math.min(freedAtMs, nowMs + 500);
    return (nowMs < freedAtMs ? 50 : 250) * MiB;
  };
  using guards = new DisposableStack();
  for (const name of names) {
    const pods = () => node.podManager.reported().filter(({ pod }) => pod.metadata.name === name);
    guards.use(guardOf(node, evicted, { availableBytes, lock, pods }));
  }
  await node.world.advance(60_000);
  expect([evicted.length, isLocked]).toEqual([1, false]);
});

test('a node reports memory pressure for five minutes after an eviction', async () => {
  await using node = new FakeNode();
  using watch = new NodeWatch({
    engine: node.engine,
    world: node.world,
    disks: { check: async () => ({ pressure: undefined, unresponsive: [] }) },
    memoryAvailableBytes: async () => 500 * MiB,
    pidsFreeShare: async () => 1,
    volumeProblems: async () => ({}),
    unresponsiveVolumes: () => [],
    onChange: () => undefined,
  });
  watch.evictedForMemory();
  await node.world.advance(290_000);
  expect(watch.health.problems.MemoryPressure).toBeDefined();
  await node.world.advance(30_000);
  expect(watch.health.problems.MemoryPressure).toBeUndefined();
});

test('the threshold and the shutdown budget can be set or disabled', () => {
  const parse = (memory: string, grace: string) =>
    parseAgentOptions(['--name', 'n', '--eviction-memory-available', memory, '--shutdown-grace-period', grace]);
  expect(parse('1Gi', '20s')).toMatchObject({ evictionMemoryBytes: 1024 * MiB, shutdownGraceMs: 20_000 });
  expect(parse('off', 'off')).toMatchObject({ evictionMemoryBytes: 0, shutdownGraceMs: 0 });
  expect(() => parse('100m', 'off')).toThrow('--eviction-memory-available must be');
});

test('a copy is evicted first and at once, also within its requests', async () => {
  await using node = new FakeNode();
  const evicted = await start(node, [podOf('best-effort', -5), podOf('copy', 0, guaranteed)]);
  using _guard = guardOf(node, evicted, {
    isCopy: ({ metadata }) => metadata.name === 'copy',
    availableBytes: async () => (evicted.length === 0 ? 50 : 500) * MiB,
  });
  await node.world.advance(2_000);
  expect(evicted).toEqual(['copy']);
});
