import { expect, test } from 'vitest';
import { calendarOf } from './calendar.ts';
import { events } from './event-table.ts';

const years = [1, 2, 3, 4, 5].map((seed) => calendarOf(seed, events));

test('a seed fixes forty events', () => {
  expect(years[0]).toHaveLength(40);
  expect(calendarOf(1, events)).toEqual(years[0]);
  expect(years[1]).not.toEqual(years[0]);
});

test.each([0, 1, 2])('three consecutive seeds have every kind of event (%i)', (first) => {
  expect(new Set(years.slice(first, first + 3).flat())).toEqual(new Set(Object.keys(events)));
});

test('no year repeats an event that happens once', () => {
  for (const year of years) {
    const single = year.filter((kind) => events[kind]?.isOncePerYear);
    expect(single).toEqual([...new Set(single)]);
  }
});
