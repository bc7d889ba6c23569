import type { PriorityLevelConfiguration } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { HourlyBudget } from '../../src/fairness/hourly-budget.ts';
import { type PriorityLevel, PriorityLevels } from '../../src/fairness/priority-levels.ts';

type Limited = NonNullable<NonNullable<PriorityLevelConfiguration['spec']>['limited']>;
const queuing = { type: 'Queue', queuing: { queues: 3, handSize: 2, queueLengthLimit: 2 } };

/** Levels whose shares are their seats. */
function levelsOf(specs: Readonly<Record<string, Limited>>) {
  const world = new FakeWorld();
  const seats = Object.values(specs).reduce(
    (sum, { nominalConcurrencyShares = 0 }) => sum + nominalConcurrencyShares,
    0,
  );
  const levels = new PriorityLevels(seats, world.timers);
  const configure = (now: typeof specs): void =>
    levels.configure(
      Object.entries(now).map(([name, limited]) => ({
        apiVersion: 'flowcontrol.apiserver.k8s.io/v1',
        kind: 'PriorityLevelConfiguration',
        metadata: { name },
        spec: { type: 'Limited', limited: { limitResponse: queuing, ...limited } },
      })),
    );
  configure(specs);
  const level = (name: string) => levels.byName.get(name) as PriorityLevel;
  const outcomes: string[] = [];
  return {
    world,
    configure,
    outcomes,
    /** All the seats that a flow gets without waiting. */
    fill(name: string, key: string, hasShare = true): Disposable[] {
      const taken: Disposable[] = [];
      const take = () => levels.take(level(name), { key, hasShare });
      for (let seat = take(); seat !== undefined; seat = take()) taken.push(seat);
      return taken;
    },
    wait(name: string, key: string, signal = new AbortController().signal): void {
      void levels
        .wait(level(name), { key, hasShare: false }, signal)
        .then((outcome) => outcomes.push(`${key} ${typeof outcome === 'string' ? outcome : 'served'}`));
    },
  };
}

test('a flow gets half of the free seats, unless its schema has no distinguisher', () => {
  const { fill } = levelsOf({ a: { nominalConcurrencyShares: 16 }, b: { nominalConcurrencyShares: 16 } });
  expect(['x', 'y', 'z'].map((flow) => fill('a', flow).length)).toEqual([8, 4, 2]);
  expect(fill('b', 'all', false)).toHaveLength(16);
});

test('a level borrows idle lendable seats up to its limit, and the lender still gets all of its own', () => {
  const { fill } = levelsOf({
    lender: { nominalConcurrencyShares: 20, lendablePercent: 50 },
    limited: { nominalConcurrencyShares: 4, borrowingLimitPercent: 50 },
    free: { nominalConcurrencyShares: 4 },
  });
  expect(fill('limited', 'x', false)).toHaveLength(4 + 2);
  const borrowed = fill('free', 'y', false);
  expect(borrowed).toHaveLength(4 + 8);
  expect(fill('lender', 'z', false)).toHaveLength(20);
  for (const seat of borrowed) seat[Symbol.dispose]();
  expect(fill('free', 'y', false)).toHaveLength(4);
});

test('a free seat goes to the waiting flow that holds the fewest', async () => {
  const { fill, outcomes, wait, world } = levelsOf({ a: { nominalConcurrencyShares: 4 } });
  const held = fill('a', 'busy', false);
  for (const flow of ['busy', 'busy', 'quiet']) wait('a', flow);
  for (const seat of held.slice(0, 2)) seat[Symbol.dispose]();
  await world.settle();
  expect(outcomes).toEqual(['quiet served', 'busy served']);
});

test('a request is rejected when its queue or the level is full, when it has waited too long, and by a level that rejects', async () => {
  const { fill, outcomes, wait, world } = levelsOf({
    a: { nominalConcurrencyShares: 1 },
    b: { nominalConcurrencyShares: 0, limitResponse: { type: 'Reject' } },
  });
  fill('a', 'x');
  const leaving = new AbortController();
  wait('a', 'gone', leaving.signal);
  for (const flow of ['x', 'x', 'x', 'x', 'x', 'y', 'z']) wait('a', flow);
  wait('b', 'w');
  leaving.abort();
  await world.settle();
  expect(outcomes.splice(0).toSorted()).toEqual([
    'gone cancelled',
    'w concurrency-limit',
    'x queue-full',
    'z queue-full',
  ]);
  await world.advance(15_000);
  expect(outcomes.toSorted()).toEqual([...Array(4).fill('x time-out'), 'y time-out']);
  expect(world.waiting).toBe(0);
});

test('waiting requests get the seats that a new configuration gives their level', async () => {
  const { configure, outcomes, wait, world } = levelsOf({
    a: { nominalConcurrencyShares: 0 },
    b: { nominalConcurrencyShares: 2 },
  });
  wait('a', 'x');
  configure({ a: { nominalConcurrencyShares: 1 }, b: { nominalConcurrencyShares: 1 } });
  await world.settle();
  expect(outcomes).toEqual(['x served']);
});

test('an hourly budget can be spent at once, and is refilled evenly', async () => {
  const world = new FakeWorld();
  const budget = new HourlyBudget(3_600, world.clock);
  budget.spend('a', 3_599);
  expect(budget.waitSeconds('a')).toBe(0);
  budget.spend('a', 10.5);
  expect([budget.waitSeconds('a'), budget.waitSeconds('b')]).toEqual([10, 0]);
  await world.advance(10_000);
  expect(budget.waitSeconds('a')).toBe(0);
});
