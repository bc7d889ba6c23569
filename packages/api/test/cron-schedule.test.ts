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
])('%s is refused with a sentence', (text) => {
  expect(parseCronSchedule(text)).toBeTypeOf('string');
});
