import { expect, test } from 'vitest';
import { onSharedTick } from '../src/shared-tick.ts';
import { VirtualWorld } from '../src/virtual-world.ts';

test('tasks keep their intervals, and wake the process together', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const calls = { second: [] as number[], later: [] as number[], short: [] as number[] };
  using _second = onSharedTick(world.timers, 1_000, () => calls.second.push(world.nowMs));
  await world.runFor(300);
  using _later = onSharedTick(world.timers, 2_000, () => calls.later.push(world.nowMs));
  using _short = onSharedTick(world.timers, 1_500, () => calls.short.push(world.nowMs));
  expect(world.pendingTimers).toBe(2);
  await world.runFor(4_000);
  expect(calls).toEqual({ second: [1_000, 2_000, 3_000, 4_000], later: [2_000, 4_000], short: [1_800, 3_300] });
});

test('a task that another has removed does not run, and the last removal ends the timer', async () => {
  const world = new VirtualWorld({ seed: 1 });
  const calls: string[] = [];
  const first = onSharedTick(world.timers, 200, () => {
    calls.push('first');
    first[Symbol.dispose]();
    second[Symbol.dispose]();
  });
  const second = onSharedTick(world.timers, 200, () => calls.push('second'));
  await world.runFor(1_000);
  expect([calls, world.pendingTimers]).toEqual([['first'], 0]);
  using _third = onSharedTick(world.timers, 200, () => calls.push('third'));
  second[Symbol.dispose]();
  await world.runFor(200);
  expect(calls).toEqual(['first', 'third']);
});
