import { type CronJob, formatTime, type Job, nextCronTime, parseCronSchedule } from '@berth/api';
import { parseTime } from '@berth/api/basics';

export interface ScheduledRun {
  /** The name of its Job. */
  readonly name: string;
  readonly startTime: string;
  readonly result: 'running' | 'succeeded' | 'failed';
}

export interface ScheduleState {
  readonly cron: string;
  readonly timeZone: string;
  /** Absent before the first run. */
  readonly lastRun?: ScheduledRun;
  /** Absent while the service is stopped. */
  readonly nextRunTime?: string;
}

/** The last and next run of a scheduled service. `jobs` may include those of other services. */
export function scheduleState({ metadata, spec, status }: CronJob, jobs: readonly Job[], nowMs: number): ScheduleState {
  const { schedule: cron, suspend, timeZone = 'UTC' } = spec;
  const lastRun = jobs
    .filter((job) => job.metadata.ownerReferences?.some(({ uid }) => uid === metadata.uid))
    .map((job) => ({
      name: job.metadata.name ?? '',
      startTime: job.metadata.creationTimestamp ?? '',
      result: runResult(job),
    }))
    .toSorted((one, other) => one.startTime.localeCompare(other.startTime))
    .at(-1);
  const state = { cron, timeZone, ...(lastRun && { lastRun }) };
  const schedule = parseCronSchedule(cron);
  if (suspend === true || typeof schedule === 'string') return state;
  // An interval counts from the last scheduled time.
  const lastMs = parseTime(status?.lastScheduleTime ?? metadata.creationTimestamp ?? '') ?? nowMs;
  const elapsedMs = schedule.kind === 'interval' ? (nowMs - lastMs) % schedule.everyMs : 0;
  const nextMs = nextCronTime(schedule, timeZone, nowMs - elapsedMs);
  return nextMs === undefined ? state : { ...state, nextRunTime: formatTime(nextMs) };
}

export function runResult({ status }: Job): ScheduledRun['result'] {
  const has = (type: string) => status?.conditions?.some((each) => each.type === type && each.status === 'True');
  return has('Complete') ? 'succeeded' : has('Failed') ? 'failed' : 'running';
}
