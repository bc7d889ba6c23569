import {
  type CronJob,
  type CronJobStatus,
  formatTime,
  type Job,
  latestCronTime,
  nextCronTime,
  parseCronSchedule,
  resources,
  type Stored,
  scheduleSinceAnnotation,
  secondsToMs,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import type { AnyObject, Controller, EventDraft, NewObject, Now, ObjectKey, Plan, Write } from '../controller.ts';
import { failedCreateEvents } from '../failed-create-events.ts';
import { finishedCondition } from '../job/job-pods.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, controllerReference, isDeleting } from '../ownership.ts';
import { statusWrites } from '../status-write.ts';
import { isInFuture } from '../stored-time.ts';
import { schedulePeriod } from './schedule-period.ts';

const { cronJobs, jobs } = resources;

const minuteMs = 60_000;

/** Creates Jobs on the schedule of each CronJob. */
export const cronJobController: Controller = {
  name: 'cron-job',
  watches: [
    { resource: cronJobs.resource, keys: (object) => [objectKey(object)] },
    { resource: jobs.resource, keys: cronJobOf },
  ],
  reconcile(view, key, now): Plan {
    const cronJob = view.of(cronJobs).get(key);
    if (cronJob === undefined || isDeleting(cronJob)) return { writes: [] };
    const owned = view.of(jobs).ownedBy(cronJob.metadata.uid);
    const { annotation, handledUntilMs } = schedulePeriod(cronJob, now);
    const cleanup = expired(cronJob, owned, now).map((job) => removal(cronJob, job));
    const due = cronJob.spec.suspend === true ? { kind: 'none' as const } : dueTime(cronJob, handledUntilMs, now);
    const start = due.kind === 'due' ? starting(cronJob, owned, due.ms) : { writes: [], isStarted: false };
    const status = statusOf(cronJob, owned, start.isStarted && due.kind === 'due' ? due.ms : undefined, now);
    const nextMs = cronJob.spec.suspend === true ? undefined : nextTime(cronJob, handledUntilMs, now);
    return {
      writes: [
        ...cleanup,
        ...start.writes,
        ...(due.kind === 'late' ? [due.event] : []),
        ...recording(cronJob, status, annotation),
        ...completionEvents(cronJob, owned),
      ],
      ...(nextMs === undefined ? {} : { requeueAfterMs: nextMs - now.wallMs }),
    };
  },
  rejected: (view, key, _now, rejection) => ({ writes: failedCreateEvents(view.of(cronJobs).get(key), rejection) }),
};

function cronJobOf(job: AnyObject): readonly ObjectKey[] {
  const controller = controllerOf(job);
  return controller?.kind === 'CronJob' ? [keyOf(job.metadata.namespace, controller.name)] : [];
}

type Due =
  | { readonly kind: 'none' }
  | { readonly kind: 'due'; readonly ms: number }
  | { readonly kind: 'late'; readonly event: Write };

function nextTime({ spec }: CronJob, handledUntilMs: number, now: Now): number | undefined {
  const schedule = parseCronSchedule(spec.schedule);
  if (typeof schedule === 'string') return undefined;
  const timeZone = spec.timeZone ?? 'UTC';
  // An interval is counted from its last scheduled time, not from now.
  const lastMs = latestCronTime(schedule, timeZone, handledUntilMs, now.wallMs)?.ms ?? handledUntilMs;
  return nextCronTime(schedule, timeZone, lastMs);
}

/** The most recent scheduled time that has not been handled. Earlier missed times are skipped. */
function dueTime(cronJob: Stored<CronJob>, handledUntilMs: number, now: Now): Due {
  const { spec } = cronJob;
  const schedule = parseCronSchedule(spec.schedule);
  if (typeof schedule === 'string') return { kind: 'none' };
  const latest = latestCronTime(schedule, spec.timeZone ?? 'UTC', handledUntilMs, now.wallMs);
  if (latest === undefined) return { kind: 'none' };
  const deadlineMs = latest.ms + secondsToMs(spec.startingDeadlineSeconds ?? Number.POSITIVE_INFINITY);
  if (now.wallMs <= deadlineMs) return { kind: 'due', ms: latest.ms };
  const message = `Missed scheduled time to start a job: ${formatTime(latest.ms)}`;
  return { kind: 'late', event: { kind: 'event', about: cronJob, type: 'Warning', reason: 'MissSchedule', message } };
}

interface Start {
  readonly writes: readonly Write[];
  /** The scheduled time has been handled, by creating a Job or by skipping it. */
  readonly isStarted: boolean;
}

function starting(cronJob: Stored<CronJob>, owned: readonly Stored<Job>[], ms: number): Start {
  // The plan that created this Job was interrupted before it wrote the status.
  if (owned.some(({ metadata }) => metadata.name === jobName(cronJob, ms))) return { writes: [], isStarted: true };
  const active = owned.filter((job) => finishedCondition(job) === undefined);
  const { concurrencyPolicy = 'Allow' } = cronJob.spec;
  const eventWrite = (event: Omit<EventDraft, 'about'>): Write => ({ kind: 'event', about: cronJob, ...event });
  if (active.length > 0 && concurrencyPolicy === 'Forbid') {
    const message = 'Not starting job because prior execution is running and concurrency policy is Forbid';
    return { writes: [eventWrite({ type: 'Normal', reason: 'JobAlreadyActive', message })], isStarted: false };
  }
  const replaced = concurrencyPolicy === 'Replace' ? active.map((job) => removal(cronJob, job)) : [];
  return { writes: [...replaced, creation(cronJob, ms)], isStarted: true };
}

/** The name contains the scheduled time, so that two servers cannot both create a Job for it. */
function jobName({ metadata }: Stored<CronJob>, ms: number): string {
  return `${metadata.name}-${Math.floor(ms / minuteMs)}`;
}

function creation(cronJob: Stored<CronJob>, ms: number): Write {
  const { jobTemplate } = cronJob.spec;
  const { namespace = '' } = cronJob.metadata;
  const annotations = {
    ...jobTemplate.metadata?.annotations,
    'batch.kubernetes.io/cronjob-scheduled-timestamp': formatTime(ms),
  };
  const labels = jobTemplate.metadata?.labels;
  const object: NewObject & { readonly spec: unknown } = {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: {
      name: jobName(cronJob, ms),
      namespace,
      ...(labels === undefined ? {} : { labels }),
      annotations,
      ownerReferences: [controllerReference(cronJob)],
    },
    spec: jobTemplate.spec,
  };
  const event = { about: cronJob, type: 'Normal', reason: 'SuccessfulCreate', message: 'Created job {name}' } as const;
  return { kind: 'create', resource: jobs.resource, object, event };
}

function removal(cronJob: Stored<CronJob>, job: Stored<Job>): Write {
  const { name, uid } = job.metadata;
  const event = { about: cronJob, type: 'Normal', reason: 'SuccessfulDelete', message: `Deleted job ${name}` } as const;
  return { kind: 'delete', resource: jobs.resource, key: objectKey(job), uid, propagation: 'Background', event };
}

/** The oldest finished Jobs beyond the history limits. */
function expired({ spec }: CronJob, owned: readonly Stored<Job>[], now: Now): readonly Stored<Job>[] {
  const ended = (how: 'Complete' | 'Failed', kept: number): readonly Stored<Job>[] => {
    const jobsOfKind = owned.filter((job) => finishedCondition(job)?.type === how && !isDeleting(job));
    return jobsOfKind.toSorted((left, right) => startMs(right, now) - startMs(left, now)).slice(kept);
  };
  return [
    ...ended('Complete', spec.successfulJobsHistoryLimit ?? 3),
    ...ended('Failed', spec.failedJobsHistoryLimit ?? 1),
  ];
}

/** A Job that started while the clock was ahead is treated as older than the Jobs that followed it. */
function startMs({ metadata, status }: Stored<Job>, now: Now): number {
  const ms = parseTime(status?.startTime ?? metadata.creationTimestamp) ?? 0;
  return isInFuture(ms, now) ? 0 : ms;
}

function recording(cronJob: Stored<CronJob>, status: CronJobStatus, annotation: string): readonly Write[] {
  const { metadata } = cronJob;
  if (metadata.annotations?.[scheduleSinceAnnotation] === annotation) return statusWrites(cronJobs, cronJob, status);
  const annotations = { ...metadata.annotations, [scheduleSinceAnnotation]: annotation };
  const object: Stored<CronJob> = { ...cronJob, metadata: { ...metadata, annotations }, status };
  return [{ kind: 'updateStatus', resource: cronJobs.resource, object, alsoAnnotations: true }];
}

/** Events for the finished Jobs that are now removed from `status.active`. */
function completionEvents(about: Stored<CronJob>, owned: readonly Stored<Job>[]): readonly Write[] {
  return owned.flatMap((job): readonly Write[] => {
    const end = finishedCondition(job);
    if (end === undefined || about.status?.active?.some(({ uid }) => uid === job.metadata.uid) !== true) return [];
    const message = `Saw completed job: ${job.metadata.name}, condition: ${end.type}`;
    return [{ kind: 'event', about, type: 'Normal', reason: 'SawCompletedJob', message }];
  });
}

function statusOf(
  { status = {} }: Stored<CronJob>,
  owned: readonly Stored<Job>[],
  startedMs: number | undefined,
  now: Now,
): CronJobStatus {
  const isPast = (time: string): boolean => !isInFuture(parseTime(time) ?? 0, now);
  const active = owned
    .filter((job) => finishedCondition(job) === undefined)
    .map(({ apiVersion, kind, metadata: { name, namespace = '', resourceVersion, uid } }) => {
      const known = status.active?.find((reference) => reference.uid === uid);
      return known ?? { kind, namespace, name, uid, apiVersion, resourceVersion };
    });
  const successes = owned.flatMap(({ status: of }) => of?.completionTime ?? []).concat(status.lastSuccessfulTime ?? []);
  const lastSuccess = successes.filter(isPast).toSorted().at(-1);
  const lastSchedule = startedMs === undefined ? status.lastScheduleTime : formatTime(startedMs);
  return {
    ...(active.length === 0 ? {} : { active }),
    ...(lastSchedule === undefined || !isPast(lastSchedule) ? {} : { lastScheduleTime: lastSchedule }),
    ...(lastSuccess === undefined ? {} : { lastSuccessfulTime: lastSuccess }),
  };
}
