import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { responseTimeout, StallDetector } from '../src/stall-detector.ts';

test('short stalls add up, also before the next tick, and a long one restarts the observation', async () => {
  const world = new FakeWorld();
  using stalls = new StallDetector(world);
  await world.advance(1_000);
  expect(stalls.stalledMsSince(0)).toBe(0);
  for (let count = 0; count < 3; count += 1) {
    world.stall(750);
    await world.advance(0);
  }
  world.stall(750);
  expect([stalls.stalledMsSince(0), stalls.stalledMsSince(3_250), stalls.sinceMonotonicMs]).toEqual([2_000, 500, 0]);
  // The read above was part of the same turn of the event loop, in which no message was received.
  world.stall(750);
  await world.advance(1_000);
  expect(stalls.sinceMonotonicMs).toBe(4_750);
});

test('a stall does not use up the time for a response', async () => {
  const world = new FakeWorld();
  let timeouts = 0;
  using _timeout = responseTimeout(world.timers, 1_000, () => timeouts++);
  world.stall(60_000);
  await world.advance(799);
  expect(timeouts).toBe(0);
  await world.advance(5_000);
  expect(timeouts).toBe(1);
});
