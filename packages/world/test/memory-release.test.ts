import { expect, test } from 'vitest';
import { releaseMemoryAfterBursts } from '../src/memory-release.ts';
import { VirtualWorld } from '../src/virtual-world.ts';

/** Runs periods of 5 s that are busy for these shares, and returns each change of the goal with its second. */
async function goalsFor(busyShares: readonly number[]): Promise<readonly string[]> {
  const world = new VirtualWorld({ seed: 1 });
  const goals: string[] = [];
  let busyMs = 0;
  using _releasing = releaseMemoryAfterBursts(world.timers, {
    busyMs: () => busyMs,
    favor: (goal) => void goals.push(`${world.nowMs / 1000} ${goal}`),
  });
  for (const share of busyShares) {
    busyMs += share * 5_000;
    await world.runFor(5_000);
  }
  return goals;
}

test('memory is released once after a burst, and a quiet process then runs at full speed', async () => {
  expect(await goalsFor([1, 1, ...Array(20).fill(0.1)])).toEqual(['20 size', '35 speed']);
});

test('a short pause releases nothing, and new work ends a release', async () => {
  expect(await goalsFor([1, 0, 1, 0, 0, 1, 1])).toEqual(['25 size', '30 speed']);
});

test("a follower's smaller burst counts too", async () => {
  const idle = Array(6).fill(0.01);
  expect(await goalsFor([...idle, 0.1, 0.1, ...idle])).toEqual(['10 size', '25 speed', '50 size', '65 speed']);
});
