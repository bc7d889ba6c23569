import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { PacedAnnouncer, tickMsOf } from '../../src/sections/paced-announcer.ts';

function open(sessions: number) {
  const world = new FakeWorld();
  const timesMs: number[] = [];
  const announcer = new PacedAnnouncer(
    world,
    () => tickMsOf(sessions),
    () => timesMs.push(world.clock.monotonicMs()),
  );
  return { world, timesMs, announcer };
}

test.each([
  { sessions: 5, expected: [20, 40, 60] },
  { sessions: 250, expected: [20, 520, 1_020] },
  { sessions: 2_500, expected: [20, 5_020, 10_020] },
])('continuous changes reach $sessions sessions after $expected ms', async ({ sessions, expected }) => {
  const { announcer, timesMs, world } = open(sessions);
  while (timesMs.length < 3) {
    announcer.changed();
    await world.advance(10);
  }
  expect(timesMs).toEqual(expected);
});

test('a new session waits for a share of the tick, and only if there are changes', async () => {
  const { announcer, timesMs, world } = open(250);
  announcer.changed();
  await announcer.hurry(1 / 4);
  await announcer.hurry(1 / 4);
  announcer.changed();
  const passed = announcer.hurry(1 / 4)?.then(() => world.clock.monotonicMs());
  await world.advance(2_000);
  expect([await passed, timesMs]).toEqual([125, [0, 125]]);
});
