import { type Job, type Stored, secondsToMs } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { findCondition } from '../conditions.ts';
import type { Now } from '../controller.ts';
import { countIndexes } from './completion-indexes.ts';
import { isIndexed } from './job-pods.ts';
import type { JobTally } from './job-tally.ts';

/** Whether a Job is finished, and why. */
export type JobOutcome =
  | { readonly kind: 'running' }
  | { readonly kind: 'complete' | 'failed'; readonly reason: string; readonly message: string };

export function outcomeOf(job: Stored<Job>, tally: JobTally, now: Now): JobOutcome {
  const decided = decidedVerdict(job);
  if (decided !== undefined) return decided;
  const { spec } = job;
  const failed = (reason: string, message: string): JobOutcome => ({ kind: 'failed', reason, message });
  if (tally.fatal !== undefined) return failed('PodFailurePolicy', tally.fatal);
  const deadlineMs = deadlineOf(job, now);
  if (deadlineMs !== undefined && deadlineMs <= 0)
    return failed('DeadlineExceeded', 'Job was active longer than specified deadline');
  const { backoffLimit = 6 } = spec;
  if (tally.failed > backoffLimit || restartsOf(job, tally) >= Math.max(1, backoffLimit))
    return failed('BackoffLimitExceeded', 'Job has reached the specified backoff limit');
  if (spec.maxFailedIndexes !== undefined && tally.failedIndexes.size > spec.maxFailedIndexes)
    return failed('MaxFailedIndexesExceeded', 'Job has exceeded the specified maximal number of failed indexes');
  const policy = successReason(job, tally);
  if (policy !== undefined) return { kind: 'complete', reason: 'SuccessPolicy', message: policy };
  if (!isAllDone(job, tally)) return { kind: 'running' };
  if (tally.failedIndexes.size > 0) return failed('FailedIndexes', 'Job has failed indexes');
  return { kind: 'complete', reason: 'CompletionsReached', message: 'Reached expected number of succeeded pods' };
}

/** A decided outcome stays fixed while the last pods terminate, even if its cause disappears. */
function decidedVerdict({ status }: Job): JobOutcome | undefined {
  for (const [type, kind] of [
    ['FailureTarget', 'failed'],
    ['SuccessCriteriaMet', 'complete'],
  ] as const) {
    const found = findCondition(status?.conditions, type);
    if (found?.status === 'True') return { kind, reason: found.reason ?? '', message: found.message ?? '' };
  }
  return undefined;
}

/** Milliseconds until `activeDeadlineSeconds` expires. Undefined if there is no deadline or the Job is not running. */
export function deadlineOf({ spec, status }: Job, now: Now): number | undefined {
  const startMs = parseTime(status?.startTime ?? '');
  if (spec.activeDeadlineSeconds === undefined || startMs === undefined) return undefined;
  return startMs + secondsToMs(spec.activeDeadlineSeconds) - now.wallMs;
}

/** With `restartPolicy: OnFailure`, containers fail and restart without the pod failing. */
function restartsOf({ spec }: Job, { active }: JobTally): number {
  if (spec.template.spec?.restartPolicy !== 'OnFailure') return 0;
  const restarts = active.flatMap(({ status }) => [
    ...(status?.containerStatuses ?? []),
    ...(status?.initContainerStatuses ?? []),
  ]);
  return restarts.reduce((sum, { restartCount = 0 }) => sum + restartCount, 0);
}

function isAllDone(job: Job, { active, completedIndexes, failedIndexes, succeeded }: JobTally): boolean {
  const { completions } = job.spec;
  if (isIndexed(job)) return completedIndexes.size + failedIndexes.size >= (completions ?? 0);
  return completions === undefined ? succeeded > 0 && active.length === 0 : succeeded >= completions;
}

function successReason(job: Job, { completedIndexes }: JobTally): string | undefined {
  for (const [at, { succeededCount, succeededIndexes }] of (job.spec.successPolicy?.rules ?? []).entries()) {
    const { size } = completedIndexes;
    const { found, named } =
      succeededIndexes === undefined ? { found: size, named: size } : countIndexes(succeededIndexes, completedIndexes);
    if (found > 0 && found >= (succeededCount ?? named)) return `Matched rules at index ${at}`;
  }
  return undefined;
}
