import { expect, test } from 'vitest';
import { eventKinds, timelineOf } from './timeline.ts';

const seeds = Array.from({ length: 200 }, (_, seed) => seed);
const kindsOf = (...args: Parameters<typeof timelineOf>) =>
  timelineOf(...args).map((stage) => stage.map(({ kind }) => kind));

test('without a seed, the events run one after another', () => {
  expect(kindsOf(undefined).join(' ')).toBe('peak good-canary bad-canary backup power-failure partition upgrade');
  expect(kindsOf(undefined, ['upgrade', 'peak'])).toEqual([['peak'], ['upgrade']]);
});

test('a seed always gives the same timeline, which has every event once and some that overlap', () => {
  for (const seed of seeds) {
    expect(timelineOf(seed)).toEqual(timelineOf(seed));
    expect(kindsOf(seed).flat().sort()).toEqual(eventKinds.toSorted());
    expect(timelineOf(seed).length).toBeLessThan(eventKinds.length);
  }
});

test('all pairs of events overlap for some seed, except those that cannot coexist', () => {
  const seen = new Set(seeds.flatMap((seed) => kindsOf(seed).map((stage) => stage.sort().join('+'))));
  const pairs = eventKinds.flatMap((a) => eventKinds.filter((b) => a < b).map((b) => `${a}+${b}`));
  expect(pairs.filter((pair) => !seen.has(pair)).sort()).toEqual([
    'backup+partition',
    'backup+power-failure',
    'bad-canary+good-canary',
    'partition+power-failure',
    'partition+upgrade',
    'power-failure+upgrade',
  ]);
});
