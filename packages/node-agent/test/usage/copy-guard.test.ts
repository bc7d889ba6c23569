import { VirtualWorld } from '@berth/world';
import { expect, onTestFinished, test } from 'vitest';
import { CopyGuard } from '../../src/usage/copy-guard.ts';

const MiB = 2 ** 20;

/** A node with 2 GiB of memory, a disk of 40 GiB with a reserve of 2 GiB, and two pods of copies. */
function guardedNode() {
  const world = new VirtualWorld({ seed: 1 });
  const node = { pods: ['a', 'b'], availableMiB: 256, freeMiB: 2_048, freeInodes: 50, failingLimits: 0, checks: 0 };
  const evicted: string[] = [];
  const guard = new CopyGuard({
    pods: () => node.pods,
    memoryBytes: 2_048 * MiB,
    availableBytes: async () => node.availableMiB * MiB,
    async limit() {
      node.failingLimits -= 1;
      if (node.failingLimits >= 0) throw new Error('no controller');
    },
    disks: [
      { path: '/missing', measure: async () => ({ totalBytes: 0, freeBytes: 0 }) },
      {
        path: '/volumes',
        measure: async () => ({
          totalBytes: 40_960 * MiB,
          freeBytes: node.freeMiB * MiB,
          totalInodes: 1_000,
          freeInodes: node.freeInodes,
        }),
      },
    ],
    onCopies() {
      node.checks += 1;
    },
    evict: (uid, { message }) => void evicted.push(`${uid}: ${message}`),
    world,
  });
  onTestFinished(() => guard[Symbol.dispose]());
  return { evicted, node, world };
}

test.each([
  [{ availableMiB: 255 }, 'The node has 255 MiB of memory available, and stops copies below 256 MiB.'],
  [
    { freeMiB: 2_047 },
    '/volumes has 2.0 GiB free, and the node stops copies before it reaches its reserve of 2.0 GiB.',
  ],
  [{ freeInodes: 49 }, '/volumes has only 49 of 1000 inodes free.'],
  [{ failingLimits: 10 }, 'The node cannot limit the memory of copies: no controller.'],
])('with %j, each pod of a copy is evicted once', async (change, message) => {
  const { evicted, node, world } = guardedNode();
  await world.runFor(5_000);
  expect(evicted).toEqual([]);
  Object.assign(node, change);
  await world.runFor(5_000);
  expect(evicted).toEqual([`a: ${message}`, `b: ${message}`]);
});

test('a limit that fails for a moment evicts nothing', async () => {
  const { evicted, node, world } = guardedNode();
  for (let round = 0; round < 2; round += 1) {
    node.failingLimits = 9;
    await world.runFor(5_000);
  }
  expect(evicted).toEqual([]);
});

test('a writer of 1 GiB per second is stopped shortly before the reserve', async () => {
  const { evicted, node, world } = guardedNode();
  for (node.freeMiB = 10_000; evicted.length === 0; node.freeMiB -= 10) await world.runFor(10);
  expect(node.freeMiB).toBeGreaterThan(2_548);
  expect(node.freeMiB).toBeLessThan(3_100);
});

test('one large allocation far from the reserve evicts nothing', async () => {
  const { evicted, node, world } = guardedNode();
  for (node.freeMiB of [20_000, 10_000]) await world.runFor(2_000);
  expect(evicted).toEqual([]);
});

test('nothing is measured without a pod of a copy', async () => {
  const { node, world } = guardedNode();
  await world.runFor(2_000);
  Object.assign(node, { pods: [], checks: 0 });
  await world.runFor(60_000);
  expect(node.checks).toBe(0);
});
