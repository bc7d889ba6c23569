import { parseCronSchedule } from '../batch/cron-schedule.ts';
import { nextCronTime } from '../batch/cron-time.ts';
import { type CronJob, scheduleSinceAnnotation } from '../batch/v1/cron-job.ts';
import { stackServiceOf } from '../stack/stack-names.ts';
import { formatAge } from '../text/age.ts';
import { formatTime, parseTime } from '../text/time.ts';
import { type HealthProblem, healthProblem } from './health-problem.ts';

/** A run takes time of its own, which matters with short intervals. */
const overdueMarginMs = 120_000;

/** The problem of a CronJob that has had no success at its last two times, whatever the reason. */
export function overdueSchedule(cronJob: CronJob, nowMs: number): HealthProblem | undefined {
  const dueMs = secondTimeMs(cronJob);
  if (dueMs === undefined || nowMs < dueMs + overdueMarginMs) return undefined;
  const { metadata, spec, status } = cronJob;
  const { name = '', namespace = '' } = metadata;
  const [last, run] = [status?.lastSuccessfulTime, status?.active?.[0]?.name];
  const success =
    last === undefined ? 'no run has succeeded yet' : `the last success was ${formatAge(last, nowMs)} ago`;
  const message = run === undefined ? success : `${success}, and job ${run} has not finished`;
  const problem = healthProblem('ScheduleOverdue', { kind: 'CronJob', namespace, name }, message, formatTime(dueMs));
  const service = stackServiceOf(spec.jobTemplate.metadata?.labels);
  const steps = [
    service && `Run "berth stack logs ${service.stack} ${service.service} -n ${namespace}".`,
    run && `If the run hangs, "berth delete job ${run} -n ${namespace}" ends it.`,
    run && `To limit the time of later runs, set ${service ? 'timeout in x-berth-schedule' : 'activeDeadlineSeconds'}.`,
  ].filter(Boolean);
  return steps.length === 0 ? problem : { ...problem, action: steps.join(' ') };
}

/** The second scheduled time since the last success. Times before a change of the schedule, or a stop, do not count. */
function secondTimeMs({ metadata, spec, status }: CronJob): number | undefined {
  if (spec.suspend === true || metadata.deletionTimestamp !== undefined) return undefined;
  const { timeZone = 'UTC' } = spec;
  const recorded = metadata.annotations?.[scheduleSinceAnnotation];
  const [since = metadata.creationTimestamp] = recorded?.split(' ', 1) ?? [];
  // The controller has not seen the present schedule yet.
  if (recorded !== undefined && recorded !== `${since} ${timeZone} ${spec.schedule}`) return undefined;
  const schedule = parseCronSchedule(spec.schedule);
  const startsMs = [since, status?.lastSuccessfulTime].flatMap((time) => parseTime(time ?? '') ?? []);
  if (typeof schedule === 'string' || startsMs.length === 0) return undefined;
  const firstMs = nextCronTime(schedule, timeZone, Math.max(...startsMs));
  return firstMs === undefined ? undefined : nextCronTime(schedule, timeZone, firstMs);
}
