import type { Job, JobStatus, Pod, Stored } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { isDeleting } from '../ownership.ts';
import { isFinished, isReady } from '../pod-state.ts';
import { formatIndexes, parseIndexes } from './completion-indexes.ts';
import { type FailureAction, failureAction } from './failure-policy.ts';
import { earlierFailures, indexOf, isIndexed, isIndexOutOfRange, isTracked } from './job-pods.ts';

/** The counts of a Job, including all finished pods. */
export interface JobTally {
  readonly active: readonly Stored<Pod>[];
  /** Finished pods that still have the finalizer. They are included in the counts. */
  readonly ended: readonly Stored<Pod>[];
  readonly readyCount: number;
  readonly terminating: readonly Stored<Pod>[];
  readonly succeeded: number;
  readonly failed: number;
  readonly completedIndexes: ReadonlySet<number>;
  readonly failedIndexes: ReadonlySet<number>;
  /** The failures of indexes that can be retried. */
  readonly failuresOfIndex: ReadonlyMap<number, IndexFailures>;
  /** The message of a failure that fails the Job under its pod failure policy. */
  readonly fatal: string | undefined;
  /** The failures since the last success, among the pods that still exist. */
  readonly failures: Failures;
}

/** Consecutive failures, which determine the backoff. */
export interface Failures {
  readonly count: number;
  readonly lastMs: number;
}

interface IndexFailures extends Failures {
  /** The pod whose annotation holds the failure count. */
  readonly pod: Stored<Pod>;
}

/**
 * Pods in `uncountedTerminatedPods` are not in the status counters yet. They are added once their finalizers are
 * removed.
 */
export function tallyOf(job: Stored<Job>, pods: readonly Stored<Pod>[]): JobTally {
  const { status = {} } = job;
  const completedIndexes = indexesIn(job, status.completedIndexes);
  const failedIndexes = indexesIn(job, status.failedIndexes);
  const failuresOfIndex = new Map<number, IndexFailures>();
  const uncounted = status.uncountedTerminatedPods ?? {};
  const present = new Set(pods.map(({ metadata }) => metadata.uid));
  const gone = (uids: readonly string[] = []): number => uids.filter((uid) => !present.has(uid)).length;
  let succeeded = (status.succeeded ?? 0) + gone(uncounted.succeeded);
  let failed = (status.failed ?? 0) + gone(uncounted.failed);
  let fatal: string | undefined;
  const noted = new Set([...(uncounted.succeeded ?? []), ...(uncounted.failed ?? [])]);
  const ended = pods.filter((pod) => hasEnded(job, pod) && (isTracked(pod) || noted.has(pod.metadata.uid)));
  for (const pod of ended) {
    const index = isIndexed(job) ? indexOf(pod) : undefined;
    if (isIndexOutOfRange(job, index)) continue;
    if (pod.status?.phase === 'Succeeded') {
      succeeded += 1;
      if (index !== undefined) completedIndexes.add(index);
      continue;
    }
    const action = failureAction(job, pod);
    if (action.kind === 'fail-job') fatal ??= action.message;
    if (action.kind !== 'ignore') failed += 1;
  }
  for (const pod of isIndexed(job) ? failedPods(pods, ended) : []) {
    const index = indexOf(pod);
    if (index !== undefined && !isIndexOutOfRange(job, index))
      recordIndexFailure(job, pod, index, failureAction(job, pod), failedIndexes, failuresOfIndex);
  }
  const active = pods.filter((pod) => !isFinished(pod) && !isDeleting(pod));
  return {
    active,
    ended,
    readyCount: active.filter(isReady).length,
    terminating: pods.filter((pod) => !isFinished(pod) && isDeleting(pod)),
    succeeded: isIndexed(job) ? completedIndexes.size : succeeded,
    failed,
    completedIndexes,
    failedIndexes,
    failuresOfIndex,
    fatal,
    failures: consecutiveFailures(pods),
  };
}

/**
 * For a running Job. The failure count of an index is stored only on its last pod, so that pod keeps its finalizer and
 * stays uncounted until its replacement has taken over the count.
 */
export function withLastFailuresHeld(job: Stored<Job>, tally: JobTally): JobTally {
  if (job.spec.backoffLimitPerIndex === undefined) return tally;
  const settled = new Set([...tally.active.map(indexOf), ...tally.completedIndexes, ...tally.failedIndexes]);
  const noted = new Set(job.status?.uncountedTerminatedPods?.failed);
  const last = new Set([...tally.failuresOfIndex].filter(([index]) => !settled.has(index)).map(([, { pod }]) => pod));
  const isHeld = (pod: Stored<Pod>): boolean => last.has(pod) && !noted.has(pod.metadata.uid);
  const uncounted = tally.ended.filter((pod) => isHeld(pod) && failureAction(job, pod).kind !== 'ignore');
  return { ...tally, ended: tally.ended.filter((pod) => !isHeld(pod)), failed: tally.failed - uncounted.length };
}

function indexesIn(job: Job, text: string | undefined): Set<number> {
  return new Set(
    parseIndexes(text)
      .values()
      .filter((index) => !isIndexOutOfRange(job, index)),
  );
}

/**
 * Excludes deleted pods without the finalizer: they were counted earlier or deleted by the Job, so their exit status is
 * irrelevant.
 */
function failedPods(pods: readonly Stored<Pod>[], ended: readonly Stored<Pod>[]): ReadonlySet<Stored<Pod>> {
  return new Set([
    ...pods.filter((pod) => pod.status?.phase === 'Failed' && !isDeleting(pod)),
    ...ended.filter(({ status }) => status?.phase !== 'Succeeded'),
  ]);
}

function consecutiveFailures(pods: readonly Stored<Pod>[]): Failures {
  const endsOf = (phase: string): readonly number[] =>
    pods.filter(({ status }) => status?.phase === phase).map(endTimeMs);
  const lastSuccessMs = Math.max(...endsOf('Succeeded'));
  const failed = endsOf('Failed').filter((ms) => ms > lastSuccessMs);
  return { count: failed.length, lastMs: Math.max(...failed) };
}

/**
 * A pod that is deleted before it finishes counts as failed: immediately or, with `podReplacementPolicy: Failed`, once
 * it has terminated.
 */
function hasEnded({ spec }: Job, pod: Stored<Pod>): boolean {
  return isFinished(pod) || (isDeleting(pod) && spec.podReplacementPolicy !== 'Failed');
}

function recordIndexFailure(
  { spec }: Job,
  pod: Stored<Pod>,
  index: number,
  action: FailureAction,
  failedIndexes: Set<number>,
  failuresOfIndex: Map<number, IndexFailures>,
): void {
  const failures = earlierFailures(pod) + (action.kind === 'ignore' ? 0 : 1);
  const isOverLimit = spec.backoffLimitPerIndex !== undefined && failures > spec.backoffLimitPerIndex;
  if (action.kind === 'fail-index' || isOverLimit) failedIndexes.add(index);
  else if (failures >= (failuresOfIndex.get(index)?.count ?? 0))
    failuresOfIndex.set(index, { count: failures, lastMs: endTimeMs(pod), pod });
}

function endTimeMs({ metadata, status }: Stored<Pod>): number {
  const times = (status?.containerStatuses ?? []).flatMap(({ state }) => {
    const ms = parseTime(state?.terminated?.finishedAt ?? '');
    return ms === undefined ? [] : [ms];
  });
  // A pod that never had a container was rejected right after its creation.
  return times.length === 0 ? (parseTime(metadata.creationTimestamp) ?? 0) : Math.max(...times);
}

/**
 * The status to write before finalizers are removed. It lists the finished pods, so that they are counted even if the
 * plan is interrupted.
 */
export function statusWithUncountedPods(job: Job, tally: JobTally): JobStatus {
  const { status = {} } = job;
  const uids = (phase: string): readonly string[] =>
    tally.ended
      .filter((pod) => (pod.status?.phase === 'Succeeded') === (phase === 'Succeeded'))
      .filter((pod) => phase === 'Succeeded' || failureAction(job, pod).kind !== 'ignore')
      .map(({ metadata }) => metadata.uid);
  const join = (known: readonly string[] = [], more: readonly string[]): readonly string[] => [
    ...new Set([...known, ...more]),
  ];
  const { failed, succeeded } = status.uncountedTerminatedPods ?? {};
  const completedIndexes = formatIndexes(tally.completedIndexes);
  return {
    ...status,
    ...(completedIndexes === undefined ? {} : { completedIndexes }),
    uncountedTerminatedPods: {
      succeeded: join(succeeded, uids('Succeeded')),
      failed: join(failed, uids('Failed')),
    },
  };
}

/** The status counters, with no pod left uncounted. */
export function countsOf(job: Job, tally: JobTally): JobStatus {
  const { active, failed, readyCount, succeeded, terminating } = tally;
  const completedIndexes = formatIndexes(tally.completedIndexes);
  const failedIndexes =
    job.spec.backoffLimitPerIndex === undefined ? undefined : (formatIndexes(tally.failedIndexes) ?? '');
  return {
    ...(active.length === 0 ? {} : { active: active.length }),
    ...(succeeded === 0 ? {} : { succeeded }),
    ...(failed === 0 ? {} : { failed }),
    ...(completedIndexes === undefined ? {} : { completedIndexes }),
    ...(failedIndexes === undefined ? {} : { failedIndexes }),
    uncountedTerminatedPods: {},
    ready: readyCount,
    terminating: terminating.length,
  };
}
