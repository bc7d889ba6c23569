import {
  backoffDelay,
  formatTime,
  type Job,
  type JobStatus,
  labelSelectorTerms,
  matchesLabels,
  type Pod,
  resources,
  type Stored,
} from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { claimDependents, isUsableSelector } from '../claim.ts';
import { findCondition, withCondition } from '../conditions.ts';
import type { AnyObject, Controller, Now, Plan, ReconcileKey, View, Write } from '../controller.ts';
import { failedCreateEvents } from '../failed-create-events.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { disconnection } from '../pod-disconnection.ts';
import { statusWrites } from '../status-write.ts';
import { remainingDelayMs } from '../stored-time.ts';
import { deadlineOf, type JobOutcome, outcomeOf } from './job-outcome.ts';
import {
  creation,
  deletion,
  finishedCondition,
  indexOf,
  isIndexed,
  isIndexOutOfRange,
  isTracked,
  untracked,
} from './job-pods.ts';
import {
  countsOf,
  type Failures,
  type JobTally,
  statusWithUncountedPods,
  tallyOf,
  withLastFailuresHeld,
} from './job-tally.ts';

const { jobs, pods } = resources;

/** Creations or deletions in one plan; the rest follows in the next. */
const burst = 500;
/** The backoff before the next pod after a failure. It doubles with each further failure. */
const initialBackoffMs = 10_000;
const maxBackoffMs = 600_000;
/** This value of `managedBy` is the same as leaving it unset. */
const ownName = 'kubernetes.io/job-controller';

/** Creates pods until a Job completes or fails. */
export const jobController: Controller = {
  name: 'job',
  watches: [
    { resource: jobs.resource, keys: keysOfJob },
    { resource: pods.resource, keys: jobsOfPod },
  ],
  reconcile(view, key, now): Plan {
    const job = view.of(jobs).get(key);
    if (job === undefined) return { writes: abandoned(key, view).map(untracked) };
    if ((job.spec.managedBy ?? ownName) !== ownName) return { writes: [] };
    const { selector = {} } = job.spec;
    if (isJobFinished(job)) {
      // Pods that it should never have adopted would be deleted with it.
      const releases = isUsableSelector(job, selector) ? [] : claimDependents(view, job, pods, selector).writes;
      return releases.length > 0 ? { writes: releases } : cleanUpFinishedJob(job, view, now);
    }
    if (isDeleting(job)) return { writes: view.of(pods).ownedBy(job.metadata.uid).filter(isTracked).map(untracked) };
    const { owned, writes: claims } = claimDependents(view, job, pods, selector);
    const whole = tallyOf(job, owned);
    const outcome = outcomeOf(job, whole, now);
    const tally = outcome.kind === 'running' ? withLastFailuresHeld(job, whole) : whole;
    const work = outcome.kind === 'running' ? nextSteps(job, tally, now) : { writes: stopPods(job, tally, outcome) };
    const status = statusOf(job, tally, outcome, now);
    return {
      writes: [
        ...claims,
        ...counting(job, tally),
        ...statusWrites(jobs, job, status),
        ...work.writes,
        ...suspensionEvents(job, status),
        ...(allPodsStopped(tally) ? outcomeEvents(job, outcome) : []),
      ],
      ...(outcome.kind === 'running' ? requeue(work.waitMs, deadlineOf({ ...job, status }, now)) : {}),
    };
  },
  rejected: (view, key, _now, rejection) => ({ writes: failedCreateEvents(view.of(jobs).get(key), rejection) }),
};

/** The prefix of the key of a pod that has the tracking finalizer but no longer belongs to a Job. */
const podKeyPrefix = 'pod ';

/** The pod of this key, if no Job will count it. Its finalizer would otherwise stay forever. */
function abandoned(key: ReconcileKey, view: View): readonly Stored<Pod>[] {
  const pod = key.startsWith(podKeyPrefix) ? view.of(pods).get(key.slice(podKeyPrefix.length)) : undefined;
  return pod !== undefined && isTracked(pod) && (controllerOf(pod) === undefined || isOfDeletedJob(pod, view))
    ? [pod]
    : [];
}

/** A new Job may have the same name, now or by the time the key is reconciled. */
function isOfDeletedJob(pod: AnyObject, view: View): boolean {
  const controller = controllerOf(pod);
  if (controller?.kind !== 'Job') return false;
  return view.of(jobs).get(keyOf(pod.metadata.namespace, controller.name))?.metadata.uid !== controller.uid;
}

/** The Job, and its pods if it has been deleted. */
function keysOfJob(job: AnyObject, view: View): readonly ReconcileKey[] {
  const { uid } = job.metadata;
  const left = view.of(jobs).get(objectKey(job))?.metadata.uid === uid ? [] : view.of(pods).ownedBy(uid);
  return [objectKey(job), ...left.map((pod) => `${podKeyPrefix}${objectKey(pod)}`)];
}

/** The Job that controls a pod, or all Jobs that could adopt it. */
function jobsOfPod(pod: AnyObject, view: View): readonly ReconcileKey[] {
  const { labels, namespace } = pod.metadata;
  if (isOfDeletedJob(pod, view)) return [`${podKeyPrefix}${objectKey(pod)}`];
  const controller = controllerOf(pod);
  if (controller !== undefined) return controller.kind === 'Job' ? [keyOf(namespace, controller.name)] : [];
  const adopters = view
    .of(jobs)
    .list(namespace)
    .filter(({ spec }) => spec.selector !== undefined && matchesLabels(labelSelectorTerms(spec.selector), labels))
    .map(objectKey);
  return adopters.length === 0 && isTracked(pod) ? [`${podKeyPrefix}${objectKey(pod)}`] : adopters;
}

function isJobFinished(job: Job): boolean {
  return finishedCondition(job) !== undefined;
}

/** For a finished Job: removes the remaining pod finalizers, and deletes the Job when its TTL expires. */
function cleanUpFinishedJob(job: Stored<Job>, view: View, now: Now): Plan {
  const held = view.of(pods).ownedBy(job.metadata.uid).filter(isTracked).map(untracked);
  const { ttlSecondsAfterFinished } = job.spec;
  if (ttlSecondsAfterFinished === undefined || isDeleting(job)) return { writes: held };
  const endMs = parseTime(finishedCondition(job)?.lastTransitionTime ?? '') ?? now.wallMs;
  const remainingMs = endMs + ttlSecondsAfterFinished * 1000 - now.wallMs;
  if (remainingMs > 0) return { writes: held, requeueAfterMs: remainingMs };
  const { resourceVersion, uid } = job.metadata;
  return {
    writes: [
      ...held,
      { kind: 'delete', resource: jobs.resource, key: objectKey(job), uid, resourceVersion, propagation: 'Foreground' },
    ],
  };
}

/**
 * Counts each pod exactly once, even if the plan is interrupted: first the status lists the finished pods as uncounted,
 * then their finalizers are removed, then the counters are updated.
 */
function counting(job: Stored<Job>, { ended, ...tally }: JobTally): readonly Write[] {
  const tracked = ended.filter(isTracked);
  if (tracked.length === 0) return [];
  return [...statusWrites(jobs, job, statusWithUncountedPods(job, { ...tally, ended })), ...tracked.map(untracked)];
}

interface Steps {
  readonly writes: readonly Write[];
  /** The time until a backoff expires. */
  readonly waitMs?: number;
}

function nextSteps(job: Stored<Job>, tally: JobTally, now: Now): Steps {
  const { active } = tally;
  if (job.spec.suspend === true) return deleteUncounted(job, active);
  const beyond = active.filter((pod) => isIndexOutOfRange(job, indexOf(pod)));
  if (beyond.length > 0) return deleteUncounted(job, beyond);
  const surplus = active.length - wantedCount(job, tally);
  if (surplus > 0) return deleteUncounted(job, active.slice(-surplus));
  const missing = job.spec.podReplacementPolicy === 'Failed' ? -surplus - tally.terminating.length : -surplus;
  if (missing <= 0) return { writes: [] };
  const hasBackoffPerIndex = job.spec.backoffLimitPerIndex !== undefined;
  const backoffMs = hasBackoffPerIndex ? 0 : remainingBackoffMs(tally.failures, now);
  if (backoffMs > 0) return { writes: [], waitMs: backoffMs };
  if (!isIndexed(job))
    return { writes: Array.from({ length: Math.min(missing, burst) }, () => creation(job, undefined, 0)) };
  // Only an index that has failed can be delayed, so these include enough that are ready.
  const candidates = freeIndexes(job, tally).take(Math.min(missing, burst) + tally.failuresOfIndex.size);
  const free = [...candidates].map((index) => {
    const failures = tally.failuresOfIndex.get(index);
    const delayMs = hasBackoffPerIndex && failures !== undefined ? remainingBackoffMs(failures, now) : 0;
    return { index, count: failures?.count ?? 0, delayMs };
  });
  const ready = free.filter(({ delayMs }) => delayMs <= 0).slice(0, Math.min(missing, burst));
  const soonestMs = Math.min(...free.map(({ delayMs }) => delayMs).filter((ms) => ms > 0));
  return {
    writes: ready.map(({ count, index }) => creation(job, index, count)),
    ...(Number.isFinite(soonestMs) ? { waitMs: soonestMs } : {}),
  };
}

/** Pods that the Job deletes itself do not count as failed, so their finalizer is removed first. */
function deleteUncounted(job: Stored<Job>, surplus: readonly Stored<Pod>[]): Steps {
  const deleted = surplus.slice(0, burst);
  return { writes: [...deleted.filter(isTracked).map(untracked), ...deleted.map((pod) => deletion(job, pod))] };
}

/** The number of pods that should be active now. */
function wantedCount({ spec }: Job, { active, completedIndexes, failedIndexes, succeeded }: JobTally): number {
  const parallelism = spec.parallelism ?? 1;
  // Without `completions`, the first success means that no work is left.
  if (spec.completions === undefined) return succeeded > 0 ? Math.min(active.length, parallelism) : parallelism;
  const done = spec.completionMode === 'Indexed' ? completedIndexes.size + failedIndexes.size : succeeded;
  return Math.min(parallelism, Math.max(0, spec.completions - done));
}

function* freeIndexes(
  { spec }: Job,
  { active, completedIndexes, failedIndexes, terminating }: JobTally,
): Generator<number> {
  const holders = spec.podReplacementPolicy === 'Failed' ? [...active, ...terminating] : active;
  const taken = new Set([...holders.map(indexOf), ...completedIndexes, ...failedIndexes]);
  for (let index = 0; index < (spec.completions ?? 0); index += 1) if (!taken.has(index)) yield index;
}

function remainingBackoffMs({ count, lastMs }: Failures, now: Now): number {
  if (count === 0) return 0;
  const backoffMs = backoffDelay(count - 1, initialBackoffMs, maxBackoffMs);
  return remainingDelayMs(lastMs, backoffMs, now);
}

/** Stops the active pods of a Job whose outcome is decided. If the Job failed, they count as failed. */
function stopPods(job: Stored<Job>, { active }: JobTally, { kind }: JobOutcome): readonly Write[] {
  return kind === 'complete'
    ? deleteUncounted(job, active).writes
    : active.slice(0, burst).map((pod) => deletion(job, pod));
}

/**
 * A Job becomes `Complete` or `Failed` only when its pods have stopped, because clients such as a CronJob then start
 * the next Job. Pods on a lost node are not waited for.
 */
function allPodsStopped({ active, terminating }: JobTally): boolean {
  return active.length === 0 && terminating.every((pod) => disconnection(pod) !== undefined);
}

function statusOf(job: Stored<Job>, tally: JobTally, outcome: JobOutcome, now: Now): JobStatus {
  const { status = {}, spec } = job;
  const time = formatTime(now.wallMs);
  const isSuspended = spec.suspend === true && outcome.kind === 'running';
  const wasSuspended = findCondition(status.conditions, 'Suspended')?.status === 'True';
  const startTime = isSuspended ? undefined : wasSuspended ? time : (status.startTime ?? time);
  let conditions = status.conditions ?? [];
  const observe = (type: string, is: boolean, reason: string, message: string): void => {
    const next = {
      type,
      status: is ? 'True' : 'False',
      reason,
      message,
      lastProbeTime: time,
      lastTransitionTime: time,
    };
    if (findCondition(conditions, type)?.status !== next.status) conditions = withCondition(conditions, next);
  };
  if (isSuspended) observe('Suspended', true, 'JobSuspended', 'Job suspended');
  else if (wasSuspended) observe('Suspended', false, 'JobResumed', 'Job resumed');
  if (outcome.kind === 'complete') {
    observe('SuccessCriteriaMet', true, outcome.reason, outcome.message);
    if (allPodsStopped(tally)) observe('Complete', true, outcome.reason, outcome.message);
  } else if (outcome.kind === 'failed') {
    observe('FailureTarget', true, outcome.reason, outcome.message);
    if (allPodsStopped(tally)) observe('Failed', true, outcome.reason, outcome.message);
  }
  const counts = countsOf(job, tally);
  return {
    ...(conditions.length === 0 ? {} : { conditions }),
    ...(startTime === undefined ? {} : { startTime }),
    ...(outcome.kind === 'complete' && allPodsStopped(tally) ? { completionTime: time } : {}),
    ...counts,
  };
}

function suspensionEvents(job: Stored<Job>, status: JobStatus): readonly Write[] {
  const next = findCondition(status.conditions, 'Suspended');
  if (next === undefined || next.status === findCondition(job.status?.conditions, 'Suspended')?.status) return [];
  const reason = next.status === 'True' ? 'Suspended' : 'Resumed';
  return [{ kind: 'event', about: job, type: 'Normal', reason, message: next.message ?? '' }];
}

function outcomeEvents(job: Stored<Job>, outcome: JobOutcome): readonly Write[] {
  if (outcome.kind === 'running') return [];
  const isComplete = outcome.kind === 'complete';
  return [
    {
      kind: 'event',
      about: job,
      type: isComplete ? 'Normal' : 'Warning',
      reason: isComplete ? 'Completed' : outcome.reason,
      message: isComplete ? 'Job completed' : outcome.message,
    },
  ];
}

function requeue(...waits: readonly (number | undefined)[]): Pick<Plan, 'requeueAfterMs'> {
  const soonest = Math.min(...waits.map((ms) => (ms === undefined ? Number.POSITIVE_INFINITY : Math.max(ms, 1))));
  return Number.isFinite(soonest) ? { requeueAfterMs: soonest } : {};
}
