import { expect, test } from 'vitest';
import { calendarOf } from './calendar.ts';
import { events } from './event-table.ts';

const years = [1, 2, 3, 4, 5].map((seed) => calendarOf(seed, events));

test('a seed fixes forty events', () => {
  expect(years[0]).toHaveLength(40);
  expect(calendarOf(1, events)).toEqual(years[0]);
  expect(years[1]).not.toEqual(years[0]);
});

test('the seeds 1 to 5 have every kind of event', () => {
  expect(new Set(years.flat())).toEqual(new Set(Object.keys(events)));
});

test('no year repeats an event that happens once', () => {
  for (const year of years) {
    const single = year.filter((kind) => events[kind]?.isOncePerYear);
    expect(single).toEqual([...new Set(single)]);
  }
});
