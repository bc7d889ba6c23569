import {
  formatTime,
  type Job,
  type JobStatus,
  labelSelectorTerms,
  matchesLabels,
  type Pod,
  parseTime,
  resources,
  type Stored,
} from '@berth/api';
import { claimDependents, isUsableSelector } from '../claim.ts';
import { findCondition, withCondition } from '../conditions.ts';
import type { AnyObject, Controller, Now, Plan, ReconcileKey, View, Write } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { controllerOf, isDeleting } from '../ownership.ts';
import { disconnection } from '../pod-disconnection.ts';
import { failedCreateEvents } from '../refused-creation.ts';
import { statusWrites } from '../status-write.ts';
import { remainingDelayMs } from '../stored-time.ts';
import { creation, deletion, endCondition, indexOf, isBeyondEnd, isIndexed, isTracked, untracked } from './job-pods.ts';
import { countsOf, type Failures, type JobTally, notedStatus, tallyOf, withLastFailuresHeld } from './job-tally.ts';
import { deadlineOf, type Verdict, verdictOn } from './job-verdict.ts';

const { jobs, pods } = resources;

/** Creations or deletions in one plan; the rest follows in the next. */
const burst = 500;
/** The backoff before the next pod after a failure. It doubles with each further failure. */
const firstPauseMs = 10_000;
const longestPauseMs = 600_000;
/** This value of `managedBy` is the same as leaving it unset. */
const ownName = 'kubernetes.io/job-controller';

/** Creates pods until a Job completes or fails. */
export const jobController: Controller = {
  name: 'job',
  watches: [
    { resource: jobs.resource, keys: (object) => [objectKey(object)] },
    { resource: pods.resource, keys: jobsOfPod },
  ],
  reconcile(view, key, now): Plan {
    const job = view.of(jobs).get(key);
    if (job === undefined) return { writes: abandoned(key, view).map(untracked) };
    if ((job.spec.managedBy ?? ownName) !== ownName) return { writes: [] };
    const { selector = {} } = job.spec;
    if (isOver(job)) {
      // Pods that it should never have adopted would be deleted with it.
      const releases = isUsableSelector(job, selector) ? [] : claimDependents(view, job, pods, selector).writes;
      return releases.length > 0 ? { writes: releases } : afterwards(job, view, now);
    }
    if (isDeleting(job)) return { writes: view.of(pods).ownedBy(job.metadata.uid).filter(isTracked).map(untracked) };
    const { owned, writes: claims } = claimDependents(view, job, pods, selector);
    const whole = tallyOf(job, owned);
    const verdict = verdictOn(job, whole, now);
    const tally = verdict.kind === 'goes-on' ? withLastFailuresHeld(job, whole) : whole;
    const work = verdict.kind === 'goes-on' ? nextSteps(job, tally, now) : { writes: endOf(job, tally, verdict) };
    const status = statusOf(job, tally, verdict, now);
    return {
      writes: [
        ...claims,
        ...counting(job, tally),
        ...statusWrites(jobs, job, status),
        ...work.writes,
        ...suspensionEvents(job, status),
        ...(isAtRest(tally) ? announcement(job, verdict) : []),
      ],
      ...(verdict.kind === 'goes-on' ? requeue(work.waitMs, deadlineOf({ ...job, status }, now)) : {}),
    };
  },
  refused: (view, key, _now, refusal) => ({ writes: failedCreateEvents(view.of(jobs).get(key), refusal) }),
};

/** The prefix of the key of a pod that has the tracking finalizer but no longer belongs to a Job. */
const podMark = 'pod ';

/**
 * Pods that no Job will count, whose finalizer would otherwise stay forever. `key` is that of a deleted Job or of a pod
 * without a Job.
 */
function abandoned(key: ReconcileKey, view: View): readonly Stored<Pod>[] {
  if (key.startsWith(podMark)) {
    const pod = view.of(pods).get(key.slice(podMark.length));
    return pod !== undefined && isTracked(pod) && (controllerOf(pod) === undefined || isOfEarlierJob(pod, view))
      ? [pod]
      : [];
  }
  const [namespace, name] = key.split('/');
  return view
    .of(pods)
    .list(namespace)
    .filter((pod) => {
      const controller = controllerOf(pod);
      return controller?.kind === 'Job' && controller.name === name && isTracked(pod);
    });
}

/** The pod's Job was deleted, and a new Job has the same name. */
function isOfEarlierJob(pod: AnyObject, view: View): boolean {
  const controller = controllerOf(pod);
  if (controller?.kind !== 'Job') return false;
  const job = view.of(jobs).get(keyOf(pod.metadata.namespace, controller.name));
  return job !== undefined && job.metadata.uid !== controller.uid;
}

/** The Job that controls a pod, or all Jobs that could adopt it. */
function jobsOfPod(pod: AnyObject, view: View): readonly ReconcileKey[] {
  const { labels, namespace } = pod.metadata;
  if (isOfEarlierJob(pod, view)) return [`${podMark}${objectKey(pod)}`];
  const controller = controllerOf(pod);
  if (controller !== undefined) return controller.kind === 'Job' ? [keyOf(namespace, controller.name)] : [];
  const adopters = view
    .of(jobs)
    .list(namespace)
    .filter(({ spec }) => spec.selector !== undefined && matchesLabels(labelSelectorTerms(spec.selector), labels))
    .map(objectKey);
  return adopters.length === 0 && isTracked(pod) ? [`${podMark}${objectKey(pod)}`] : adopters;
}

function isOver(job: Job): boolean {
  return endCondition(job) !== undefined;
}

/** For a finished Job: removes the remaining pod finalizers, and deletes the Job when its TTL expires. */
function afterwards(job: Stored<Job>, view: View, now: Now): Plan {
  const held = view.of(pods).ownedBy(job.metadata.uid).filter(isTracked).map(untracked);
  const { ttlSecondsAfterFinished } = job.spec;
  if (ttlSecondsAfterFinished === undefined || isDeleting(job)) return { writes: held };
  const endMs = parseTime(endCondition(job)?.lastTransitionTime ?? '') ?? now.wallMs;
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
  return [...statusWrites(jobs, job, notedStatus(job, { ...tally, ended })), ...tracked.map(untracked)];
}

interface Steps {
  readonly writes: readonly Write[];
  /** The time until a backoff expires. */
  readonly waitMs?: number;
}

function nextSteps(job: Stored<Job>, tally: JobTally, now: Now): Steps {
  const { active } = tally;
  if (job.spec.suspend === true) return dismissal(job, active);
  const beyond = active.filter((pod) => isBeyondEnd(job, indexOf(pod)));
  if (beyond.length > 0) return dismissal(job, beyond);
  const surplus = active.length - wantedCount(job, tally);
  if (surplus > 0) return dismissal(job, active.slice(-surplus));
  const missing = job.spec.podReplacementPolicy === 'Failed' ? -surplus - tally.terminating.length : -surplus;
  if (missing <= 0) return { writes: [] };
  const isEachForItself = job.spec.backoffLimitPerIndex !== undefined;
  const pauseMs = isEachForItself ? 0 : pauseOf(tally.failures, now);
  if (pauseMs > 0) return { writes: [], waitMs: pauseMs };
  if (!isIndexed(job))
    return { writes: Array.from({ length: Math.min(missing, burst) }, () => creation(job, undefined, 0)) };
  const free = freeIndexes(job, tally).map((index) => {
    const failures = tally.failuresOfIndex.get(index);
    const restMs = isEachForItself && failures !== undefined ? pauseOf(failures, now) : 0;
    return { index, count: failures?.count ?? 0, restMs };
  });
  const ready = free.filter(({ restMs }) => restMs <= 0).slice(0, Math.min(missing, burst));
  const soonestMs = Math.min(...free.map(({ restMs }) => restMs).filter((ms) => ms > 0));
  return {
    writes: ready.map(({ count, index }) => creation(job, index, count)),
    ...(Number.isFinite(soonestMs) ? { waitMs: soonestMs } : {}),
  };
}

/** Pods that the Job deletes itself do not count as failed, so their finalizer is removed first. */
function dismissal(job: Stored<Job>, surplus: readonly Stored<Pod>[]): Steps {
  const going = surplus.slice(0, burst);
  return { writes: [...going.filter(isTracked).map(untracked), ...going.map((pod) => deletion(job, pod))] };
}

/** The number of pods that should be active now. */
function wantedCount({ spec }: Job, { active, completedIndexes, failedIndexes, succeeded }: JobTally): number {
  const parallelism = spec.parallelism ?? 1;
  // Without `completions`, the first success means that no work is left.
  if (spec.completions === undefined) return succeeded > 0 ? Math.min(active.length, parallelism) : parallelism;
  const done = spec.completionMode === 'Indexed' ? completedIndexes.size + failedIndexes.size : succeeded;
  return Math.min(parallelism, Math.max(0, spec.completions - done));
}

function freeIndexes(
  { spec }: Job,
  { active, completedIndexes, failedIndexes, terminating }: JobTally,
): readonly number[] {
  const holders = spec.podReplacementPolicy === 'Failed' ? [...active, ...terminating] : active;
  const taken = new Set([...holders.map(indexOf), ...completedIndexes, ...failedIndexes]);
  return Array.from({ length: spec.completions ?? 0 }, (_, index) => index).filter((index) => !taken.has(index));
}

function pauseOf({ count, lastMs }: Failures, now: Now): number {
  if (count === 0) return 0;
  const pauseMs = Math.min(firstPauseMs * 2 ** (count - 1), longestPauseMs);
  return remainingDelayMs(lastMs, pauseMs, now);
}

/** Stops the active pods of a Job whose outcome is decided. If the Job failed, they count as failed. */
function endOf(job: Stored<Job>, { active }: JobTally, { kind }: Verdict): readonly Write[] {
  return kind === 'complete' ? dismissal(job, active).writes : active.slice(0, burst).map((pod) => deletion(job, pod));
}

/**
 * A Job becomes `Complete` or `Failed` only when its pods have stopped, because clients such as a CronJob then start
 * the next Job. Pods on a lost node are not waited for.
 */
function isAtRest({ active, terminating }: JobTally): boolean {
  return active.length === 0 && terminating.every((pod) => disconnection(pod) !== undefined);
}

function statusOf(job: Stored<Job>, tally: JobTally, verdict: Verdict, now: Now): JobStatus {
  const { status = {}, spec } = job;
  const time = formatTime(now.wallMs);
  const isSuspended = spec.suspend === true && verdict.kind === 'goes-on';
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
  if (verdict.kind === 'complete') {
    observe('SuccessCriteriaMet', true, verdict.reason, verdict.message);
    if (isAtRest(tally)) observe('Complete', true, verdict.reason, verdict.message);
  } else if (verdict.kind === 'failed') {
    observe('FailureTarget', true, verdict.reason, verdict.message);
    if (isAtRest(tally)) observe('Failed', true, verdict.reason, verdict.message);
  }
  const counts = countsOf(job, tally);
  return {
    ...(conditions.length === 0 ? {} : { conditions }),
    ...(startTime === undefined ? {} : { startTime }),
    ...(verdict.kind === 'complete' && isAtRest(tally) ? { completionTime: time } : {}),
    ...counts,
  };
}

function suspensionEvents(job: Stored<Job>, status: JobStatus): readonly Write[] {
  const next = findCondition(status.conditions, 'Suspended');
  if (next === undefined || next.status === findCondition(job.status?.conditions, 'Suspended')?.status) return [];
  const reason = next.status === 'True' ? 'Suspended' : 'Resumed';
  return [{ kind: 'event', about: job, type: 'Normal', reason, message: next.message ?? '' }];
}

function announcement(job: Stored<Job>, verdict: Verdict): readonly Write[] {
  if (verdict.kind === 'goes-on') return [];
  const isGood = verdict.kind === 'complete';
  return [
    {
      kind: 'event',
      about: job,
      type: isGood ? 'Normal' : 'Warning',
      reason: isGood ? 'Completed' : verdict.reason,
      message: isGood ? 'Job completed' : verdict.message,
    },
  ];
}

function requeue(...waits: readonly (number | undefined)[]): Pick<Plan, 'requeueAfterMs'> {
  const soonest = Math.min(...waits.map((ms) => (ms === undefined ? Number.POSITIVE_INFINITY : Math.max(ms, 1))));
  return Number.isFinite(soonest) ? { requeueAfterMs: soonest } : {};
}
