import { SeededRandom } from '@berth/world';
import { expect, test } from 'vitest';
import { historyPage, mergePage } from '../../src/usage-history/history-pages.ts';
import { Series, slotCount } from '../../src/usage-history/series.ts';
import { SeriesStore } from '../../src/usage-history/series-store.ts';

const start = 60_000_000;

test('a series returns what was written in the last hour, in any order and with gaps', () => {
  const random = new SeededRandom(1, 'series');
  const series = new Series(1, 2);
  const written = new Map<number, number>();
  let last = start;
  for (let round = 0; round < 2_000; round++) {
    const slot = last + (random.between(0, 9) === 0 ? random.between(-100, 100) : 1);
    const value = round < 50 ? 7 : random.between(0, 3);
    series.write(slot, [value, 5]);
    written.set(slot, value);
    last = Math.max(last, slot);
    const probe = last - random.between(-2, slotCount + 2);
    const expected = probe > last - slotCount ? written.get(probe) : undefined;
    expect([series.at(0, probe), series.at(1, probe)]).toEqual(
      expected === undefined ? [Number.NaN, Number.NaN] : [expected, 5],
    );
  }
});

const bytesOf = (store: SeriesStore) =>
  store.all().reduce((sum, { key, series }) => sum + key.length + series.bytes, 0);

test("one namespace's churn of pods evicts only its own ended pods", () => {
  const store = new SeriesStore(200_000);
  const write = (group: string, key: string, slot: number) => store.open(group, key, 1).write(slot, [slot % 10]);
  write('quiet', 'pod/ended', start);
  write('churning', 'workload/jobs.batch/ended', start);
  for (let slot = start; slot < start + 100; slot++) {
    // The quiet namespace runs more than the churning one ever has.
    for (let pod = 0; pod < 150; pod++) write('quiet', `pod/${pod}`, slot);
    for (let pod = 0; pod < 50; pod++) write('churning', `pod/${slot}-${pod}`, slot);
    store.trim(slot);
    expect(bytesOf(store)).toBeLessThanOrEqual(200_000);
  }
  expect([
    ...store
      .group('quiet')
      .values()
      .filter((series) => series.has(start)),
  ]).toHaveLength(151);
  expect(store.group('churning').has('workload/jobs.batch/ended')).toBe(true);
  expect(store.group('churning').has(`pod/${start + 98}-0`)).toBe(true);
  expect(store.group('churning').has(`pod/${start}-0`)).toBe(false);
});

test('when running pods alone exceed the limit, the largest namespace loses its newest pods', () => {
  const store = new SeriesStore(100_000);
  for (const [group, count] of [
    ['small', 20],
    ['large', 1_000],
  ] as const) {
    for (let pod = 0; pod < count; pod++) store.open(group, `pod/${pod}`, 1).write(start, [1]);
    store.open(group, 'total', 1).write(start, [1]);
  }
  store.trim(start);
  expect(bytesOf(store)).toBeLessThanOrEqual(100_000);
  expect(store.group('small').size).toBe(21);
  expect(['total', 'pod/0', 'pod/999'].map((key) => store.group('large').has(key))).toEqual([true, true, false]);
});

test('pages carry every series, without the steps that are in the future of the receiver', () => {
  const [from, to] = [new SeriesStore(), new SeriesStore()];
  for (let route = 0; route < 450; route++)
    for (const slot of [start, start + 2, start + 3])
      from.open('shop', `route/${route}`, 3).write(slot, [slot - start, route]);
  let cursor = 0;
  do {
    const page = historyPage(from, { fromSlot: 0, toSlot: start + 3 }, cursor);
    mergePage(to, page, start + 2);
    ({ cursor } = page);
  } while (cursor !== 0);
  expect(to.group('shop').size).toBe(450);
  const copy = to.group('shop').get('route/449');
  expect([0, 1, 2, 3].map((offset) => copy?.at(0, start + offset))).toEqual([0, Number.NaN, 2, Number.NaN]);
  expect(copy?.at(1, start + 2)).toBe(449);
});
