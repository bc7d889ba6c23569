import { FakeWorld } from '@berth/testing';
import { messageOf } from '@berth/world';
import { expect, test } from 'vitest';
import type { Freezer, FreezerState } from '../../src/cgroup/cgroup-freezer.ts';
import { freezeFor } from '../../src/suspension/timed-freeze.ts';

/** A cgroup that takes the state that `onFreeze` returns for the number of thaws so far. */
function cgroup(onFreeze: (thaws: number) => FreezerState = () => 'frozen', canStick = false) {
  const self = { now: 'thawed' as FreezerState, thaws: 0 };
  const freezer: Freezer = {
    canStick,
    state: () => self.now,
    set(state) {
      self.now = state === 'frozen' ? onFreeze(self.thaws) : state;
      if (state === 'thawed') self.thaws += 1;
    },
  };
  return Object.assign(self, freezer);
}

/** The work takes a second, and the limit is five. */
function pauseOf(freezers: readonly Freezer[], workMs = 1_000) {
  const world = new FakeWorld();
  const seen: FreezerState[][] = [];
  const whileFrozen = (): Promise<void> => {
    seen.push(freezers.map((each) => each.state()));
    return world.timers.sleep(workMs);
  };
  const ended = freezeFor(freezers, { limitMs: 5_000, whileFrozen }, world).catch(messageOf);
  return { world, seen, result: () => Promise.race([ended, world.advance(0).then(() => 'not ended')]) };
}

test('the work begins when the last container is frozen, and the pause counts from the first request', async () => {
  let slow: FreezerState = 'freezing';
  const cgroups = [cgroup(), cgroup(() => slow)];
  const { result, seen, world } = pauseOf(cgroups);
  await world.advance(1_999);
  slow = 'frozen';
  await world.advance(2_000);
  expect([await result(), seen]).toEqual([{ outcome: 'held', pausedMs: 3_000 }, [['frozen', 'frozen']]]);
  expect(cgroups.map(({ now, thaws }) => [now, thaws])).toEqual([
    ['thawed', 1],
    ['thawed', 1],
  ]);
});

test.each([
  ['work that never ends', 'frozen', 'expired', 1],
  ['a process that never stops', 'freezing', 'unfrozen', 0],
] as const)('%s is thawed at the limit', async (_, state, outcome, works) => {
  const each = cgroup(() => state);
  const { result, seen, world } = pauseOf([each], 60_000);
  await world.advance(5_000);
  expect([await result(), each.now, seen.length]).toEqual([{ outcome, pausedMs: 5_000 }, 'thawed', works]);
});

test('a freezer of cgroup v1 that sticks is thawed and frozen again, at growing intervals', async () => {
  const other = cgroup(() => 'frozen', true);
  const { result, world } = pauseOf([cgroup((thaws) => (thaws < 2 ? 'freezing' : 'frozen'), true), other]);
  await world.advance(5_000);
  expect([await result(), other.thaws]).toEqual([{ outcome: 'held', pausedMs: 250 + 500 + 2 + 1_000 }, 1]);
});

test.each(['thawed', 'gone'] as const)('a pause does not count if a cgroup is %s before its end', async (state) => {
  const cgroups = [cgroup(), cgroup()] as const;
  const { result, world } = pauseOf(cgroups);
  await world.advance(500);
  cgroups[0].now = state;
  await world.advance(500);
  expect([await result(), cgroups[1].now]).toMatchObject([{ outcome: 'interrupted' }, 'thawed']);
});

test('a container that was frozen before stays frozen', async () => {
  const paused = Object.assign(cgroup(), { now: 'frozen' });
  const { result, world } = pauseOf([paused]);
  await world.advance(1_000);
  expect([await result(), paused.now]).toMatchObject([{ outcome: 'held' }, 'frozen']);
});

test('if one container cannot be frozen, the others are thawed', async () => {
  const [broken, other] = [cgroup(() => expect.unreachable('read-only')), cgroup()];
  expect(await pauseOf([broken, other]).result()).toContain('read-only');
  expect([other.now, other.thaws]).toEqual(['thawed', 1]);
});
