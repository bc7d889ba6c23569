import { expect, test } from 'vitest';
import { formatTime, nextCronTime, parseCronSchedule } from '../src/index.ts';

/** The first three times after noon of Wednesday, the 4th of March 2026, without the year where it is the same. */
function timesOf(text: string): readonly string[] {
  const schedule = parseCronSchedule(text);
  if (typeof schedule === 'string') throw new Error(schedule);
  let ms = Date.UTC(2026, 2, 4, 12);
  return Array.from({ length: 3 }, () => {
    ms = nextCronTime(schedule, 'UTC', ms) ?? 0;
    return formatTime(ms).slice(0, 16).replace('2026-', '').replace('T', ' ');
  });
}

test.each([
  ['@hourly', '0 * * * *'],
  ['@daily', '0 0 * * *'],
  ['@midnight', '0 0 * * *'],
  ['@weekly', '0 0 * * sun'],
  ['@monthly', '0 0 1 * *'],
  ['@yearly', '0 0 1 jan *'],
  ['@annually', '0 0 1 1 *'],
  ['0 0 ? JAN,feb,mar,apr,may,jun,jul,aug,sep,oct,nov,dec ?', '0 0 * 1-12 *'],
  ['0 0 * jun-dec Mon-sat', '0 0 * 6-12 1-6'],
])('%s means %s', (text, same) => {
  expect(parseCronSchedule(text)).toEqual(parseCronSchedule(same));
});

test.each([
  ['* * * * *', '03-04 12:01', '03-04 12:02', '03-04 12:03'],
  ['@every 1h30m', '03-04 13:30', '03-04 15:00', '03-04 16:30'],
  ['@every 10s', '03-04 12:01', '03-04 12:02', '03-04 12:03'],
  ['59 23 * * *', '03-04 23:59', '03-05 23:59', '03-06 23:59'],
  ['*/25 * * * *', '03-04 12:25', '03-04 12:50', '03-04 13:00'],
  ['40/15 * * * *', '03-04 12:40', '03-04 12:55', '03-04 13:40'],
  ['10-30/20 * * * *', '03-04 12:10', '03-04 12:30', '03-04 13:10'],
  ['0 6,18 * * *', '03-04 18:00', '03-05 06:00', '03-05 18:00'],
  ['0 0 31 * *', '03-31 00:00', '05-31 00:00', '07-31 00:00'],
  ['0 0 * * 0', '03-08 00:00', '03-15 00:00', '03-22 00:00'],
  // Where days and weekdays are both limited, either is enough.
  ['0 0 10 * fri', '03-06 00:00', '03-10 00:00', '03-13 00:00'],
  ['0 0 */10 * fri', '03-06 00:00', '03-11 00:00', '03-13 00:00'],
  ['0 0 10 * */5', '03-06 00:00', '03-08 00:00', '03-10 00:00'],
  ['0 0 */1 * fri', '03-06 00:00', '03-13 00:00', '03-20 00:00'],
  ['0 0 10,* * fri', '03-06 00:00', '03-13 00:00', '03-20 00:00'],
])('%s is due at %s, %s and %s', (text, ...times) => {
  expect(timesOf(text)).toEqual(times);
});

test.each([
  '* * * *',
  '* * * * * *',
  '60 * * * *',
  '* 24 * * *',
  '* * 0 * *',
  '* * 32 * *',
  '* * * 0 *',
  '* * * 13 *',
  '* * * * 7',
  '*/0 * * * *',
  '2-1 * * * *',
  '@sometimes',
  '@every',
  '@every 1d',
])('%s is rejected with a message', (text) => {
  expect(parseCronSchedule(text)).toBeTypeOf('string');
});

test.each([
  // The clocks go from 02:00 to 03:00 at 01:00 UTC.
  ['30 2 * * *', 'Europe/Berlin', '2027-03-27T12:00', '03-28 01:00', '03-29 00:30'],
  ['0,30 2,3 * * *', 'Europe/Berlin', '2027-03-27T12:00', '03-28 01:00', '03-28 01:30'],
  ['30 * * * *', 'Europe/Berlin', '2027-03-28T00:00', '03-28 00:30', '03-28 01:30'],
  // The clocks go from 03:00 back to 02:00 at 01:00 UTC.
  ['30 2 * * *', 'Europe/Berlin', '2027-10-30T12:00', '10-31 00:30', '11-01 01:30'],
  ['30 2 * * *', 'Europe/Berlin', '2027-10-31T01:10', '11-01 01:30', '11-02 01:30'],
  ['30 * * * *', 'Europe/Berlin', '2027-10-31T00:00', '10-31 00:30', '10-31 01:30'],
  // Midnight is skipped on the 5th of September, and repeated in Havana on the 7th of November.
  ['0 0 * * *', 'America/Santiago', '2027-09-04T12:00', '09-05 04:00', '09-06 03:00'],
  ['0 12 * * mon', 'America/Santiago', '2027-09-04T12:00', '09-06 15:00', '09-13 15:00'],
  ['0 0 * * *', 'America/Havana', '2027-11-06T12:00', '11-07 04:00', '11-08 05:00'],
  // Half an hour is skipped.
  ['15 2 * * *', 'Australia/Lord_Howe', '2027-10-02T00:00', '10-02 15:30', '10-03 15:15'],
  // Both changes of the year lie between the two times.
  ['30 2 28 3 *', 'Europe/Berlin', '2026-06-01T00:00', '03-28 01:00', '03-28 00:30'],
])('%s in %s after %s UTC is due at %s and %s', (text, timeZone, after, ...times) => {
  const schedule = parseCronSchedule(text);
  if (typeof schedule === 'string') throw new Error(schedule);
  const first = nextCronTime(schedule, timeZone, Date.parse(`${after}Z`)) ?? 0;
  const second = nextCronTime(schedule, timeZone, first) ?? 0;
  expect([first, second].map((ms) => formatTime(ms).slice(5, 16).replace('T', ' '))).toEqual(times);
});

test('a date that does not exist is never due', () => {
  const schedule = parseCronSchedule('0 0 30 2 *');
  expect(typeof schedule === 'string' ? schedule : nextCronTime(schedule, 'Europe/Berlin', 0)).toBeUndefined();
});

test.each([
  ['1,,2, * * * *', '1,2 * * * *'],
  ['*-5/10 * *-3 * 1', '*/10 * * * 1'],
])('%s means %s, as in Kubernetes', (odd, plain) => {
  expect(parseCronSchedule(odd)).toEqual(parseCronSchedule(plain));
});

test.each([
  ['PST', '2027-07-01T19:00:00Z'],
  ['SystemV/EST5', '2027-07-01T17:00:00Z'],
  ['europe/berlin', '2027-07-01T10:00:00Z'],
])('the zone %s, which validation accepts, has a noon', (timeZone, noon) => {
  const schedule = parseCronSchedule('0 12 * * *');
  const afterMs = Date.parse('2027-07-01T00:00:00Z');
  expect(typeof schedule === 'string' ? schedule : nextCronTime(schedule, timeZone, afterMs)).toBe(Date.parse(noon));
});
