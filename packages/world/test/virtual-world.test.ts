import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { VirtualWorld } from '../src/index.ts';

async function trace(seed: number): Promise<readonly string[]> {
  const world = new VirtualWorld({ seed });
  const lines: string[] = [];
  const work = async (name: string): Promise<void> => {
    for (let round = 0; round < 5; round++) {
      await world.timers.sleep(world.random.integer(50));
      lines.push(`${name} ${world.clock.monotonicMs()} ${world.random.uuid()}`);
    }
  };
  await world.run(Promise.all(['a', 'b', 'c'].map(work)));
  return lines;
}

test('a seed determines the order, the times and the random values', async () => {
  expect(await trace(1)).toEqual(await trace(1));
  expect(await trace(1)).not.toEqual(await trace(2));
});

test('promises settle before the next timer runs', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const order: string[] = [];
  void world.timers.sleep(5).then(async () => {
    for (let turn = 0; turn < 100; turn++) await Promise.resolve();
    order.push('first');
  });
  world.timers.after(5, () => order.push('second'));
  await world.runFor(5);
  expect(order).toEqual(['first', 'second']);
});

test('disposed and aborted timers do not run and are not pending', async () => {
  const world = new VirtualWorld({ seed: 1 });
  let ticks = 0;
  const ticking = world.timers.every(10, () => ticks++);
  const cancellation = new AbortController();
  const sleeping = world.timers.sleep(1000, cancellation.signal);
  await world.runFor(35);
  ticking[Symbol.dispose]();
  cancellation.abort(new Error('cancelled'));
  await expect(sleeping).rejects.toThrow('cancelled');
  expect(world.pendingTimers).toBe(0);
  await world.runFor(100);
  expect([ticks, world.nowMs]).toEqual([3, 135]);
});

test('a loop that reads the clock reaches the end of its time slice', () => {
  const { clock } = new VirtualWorld({ seed: 1 });
  let reads = 0;
  while (clock.monotonicMs() < 5 && reads < 10_000) reads++;
  expect(reads).toBeLessThan(5_000);
});

test('run rejects when the promise does not settle in time', async () => {
  const world = new VirtualWorld({ seed: 1 });
  await expect(world.run(world.timers.sleep(2000), 1000)).rejects.toThrow('within 1 s of virtual time');
});

test('a paced world follows real time, also after jumping ahead', async () => {
  const real = new VirtualWorld({ seed: 1, clockReadUs: 0 });
  const world = new VirtualWorld({ seed: 2 });
  using _pacing = world.pace(real);
  const fired: number[] = [];
  for (const delayMs of [60_200, 100, 30_000]) world.timers.after(delayMs, () => fired.push(world.nowMs));
  await real.runFor(150);
  expect(fired).toEqual([100]);
  await world.runFor(60_000);
  expect(fired).toEqual([100, 30_000]);
  await real.runFor(50);
  await nextTurn();
  expect(fired).toEqual([100, 30_000, 60_200]);
});
