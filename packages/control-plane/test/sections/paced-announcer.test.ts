import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { PacedAnnouncer } from '../../src/sections/paced-announcer.ts';

function open(sessions: number) {
  const world = new FakeWorld();
  const timesMs: number[] = [];
  const announcer = new PacedAnnouncer(
    world,
    () => sessions,
    () => timesMs.push(world.clock.monotonicMs()),
  );
  return { world, timesMs, announcer };
}

test.each([
  { sessions: 5, expected: [20, 40, 60] },
  { sessions: 125, expected: [20, 520, 1_020] },
  { sessions: 10_000, expected: [20, 1_520, 3_020] },
])('continuous changes reach $sessions sessions after $expected ms', async ({ sessions, expected }) => {
  const { announcer, timesMs, world } = open(sessions);
  for (let revision = 1; timesMs.length < 3; revision++) {
    announcer.changed(revision);
    await world.advance(10);
  }
  expect(timesMs).toEqual(expected);
});

test('a barrier waits for the gap only if it needs a change that has not been announced', async () => {
  const { announcer, timesMs, world } = open(125);
  announcer.changed(5);
  await announcer.announced(5);
  announcer.changed(9);
  await announcer.announced(8);
  expect(timesMs).toEqual([0]);
  const passed = announcer.announced(9).then(() => world.clock.monotonicMs());
  await world.advance(2_000);
  expect([await passed, timesMs]).toEqual([500, [0, 500]]);
});
