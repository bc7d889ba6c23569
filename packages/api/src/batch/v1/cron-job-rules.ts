import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { cronScheduleError } from '../cron-schedule.ts';
import type { CronJobSpec } from './cron-job.ts';

export function checkCronJob(
  { schedule, timeZone }: Pick<CronJobSpec, 'schedule' | 'timeZone'>,
  errors: FieldErrorList,
): void {
  if (/(?:^|\s)(?:CRON_)?TZ=/.test(schedule))
    errors.invalid('schedule', schedule, 'cannot use TZ or CRON_TZ in schedule, use timeZone field instead');
  else {
    const error = cronScheduleError(schedule);
    if (error !== undefined) errors.invalid('schedule', schedule, error);
  }
  if (timeZone !== undefined && !isTimeZone(timeZone))
    errors.invalid('timeZone', timeZone, `unknown time zone ${timeZone}`);
}

export function isTimeZone(name: string): boolean {
  if (name === '' || name.toLowerCase() === 'local') return false;
  try {
    new Intl.DateTimeFormat('en', { timeZone: name });
    return true;
  } catch {
    return false;
  }
}
