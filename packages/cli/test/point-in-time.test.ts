import { expect, test } from 'vitest';
import { localTime, parsePointInTime } from '../src/client/point-in-time.ts';

/** In the local time zone. */
const now = new Date(2026, 2, 29, 14, 30, 0);
const local = (day: number, hour: number, minute: number, second = 0): string =>
  new Date(2026, 2, day, hour, minute, second).toISOString();

test.each([
  ['1042', '1042'],
  ['-10m', new Date(now.getTime() - 600_000).toISOString()],
  ['-36h', new Date(now.getTime() - 36 * 3_600_000).toISOString()],
  ['12:13', local(29, 12, 13)],
  ['9:05:07', local(29, 9, 5, 7)],
  ['23:50', local(28, 23, 50)],
  ['2026-03-27 02:13', local(27, 2, 13)],
  ['2026-03-27T02:13:04', local(27, 2, 13, 4)],
  ['2026-03-27T02:13:04Z', '2026-03-27T02:13:04.000Z'],
  ['2026-03-27 02:13 +01:00', '2026-03-27T01:13:00.000Z'],
  ['2026-03-27T02:13:04.250Z', '2026-03-27T02:13:04.250Z'],
])('%s is %s', (text, meant) => {
  expect(parsePointInTime(text, now.getTime())).toBe(meant);
});

test('a time of day with a zone means its most recent occurrence in that zone', () => {
  const nowMs = Date.UTC(2026, 2, 29, 1, 0);
  expect(parsePointInTime('00:30Z', nowMs)).toBe('2026-03-29T00:30:00.000Z');
  expect(parsePointInTime('02:00Z', nowMs)).toBe('2026-03-28T02:00:00.000Z');
  expect(parsePointInTime('02:30+02:00', nowMs)).toBe('2026-03-29T00:30:00.000Z');
});

test.each(['yesterday', '25:00', '2026-02-30 12:00', '10m', ''])(
  '"%s" is rejected with the accepted formats',
  (text) => {
    expect(() => parsePointInTime(text, now.getTime())).toThrow(
      `expected a time such as 02:13, "2026-03-29 02:13" or -10m, or a revision, got "${text}"`,
    );
  },
);

test('a time in the future is rejected', () => {
  expect(() => parsePointInTime('2026-03-30 12:00', now.getTime())).toThrow('is in the future');
});

test('a printed time can be parsed again', () => {
  const printed = localTime(now.getTime());
  expect(printed).toBe('2026-03-29 14:30:00');
  expect(parsePointInTime(printed, now.getTime())).toBe(now.toISOString());
});
