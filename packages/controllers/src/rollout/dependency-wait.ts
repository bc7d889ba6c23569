import { isStopped, type PodDependency, startDependencies } from '@berth/api';
import { isLastProven, isProven, marksOf, type RevisionMarks, revisionTemplate, verdictOf } from '@berth/api/rollout';
import { type JobRun, jobRunOf, unmetDependencies } from '../order/pod-dependency.ts';
import { hasPassedJobs } from '../order/upgrade-order.ts';
import { isReady } from '../pod-state.ts';
import type { Revision, Rollout } from './rollout.ts';
import { type Wait, waitBeforeRollout } from './wait-condition.ts';

/** Helm and kubectl can write a workload before its Job. */
const jobCreationMs = 5_000;

/** The new revision gets no pod yet. `served` runs meanwhile. Without it, nothing changes. */
export interface Hold<R> {
  readonly wait: Wait;
  readonly served: R | undefined;
}

/**
 * A rollout does not stop old pods while its new pods would only wait for their dependencies, so the old ones keep
 * serving during a migration, and after one that failed.
 */
export function dependencyHold<R extends Revision>(rollout: Rollout<R>): Hold<R> | undefined {
  const { now, revisions, serving, view, workload } = rollout;
  const { restart, stable } = serving;
  const [next, template] = restart ? [serving.candidate, restart] : [serving.current, workload.spec.template];
  if (
    workload.spec.replicas === 0 ||
    isStopped(workload) ||
    verdictOf(next) !== undefined ||
    startDependencies(template).length === 0
  )
    return undefined;
  const { job } = marksOf(next);
  // The command that has returned to this revision may still create its Job.
  if (typeof job === 'object' && Math.abs(now.wallMs - job.missingSinceMs) <= jobCreationMs)
    return { wait: waitBeforeRollout([]), served: undefined };
  const started = revisions.filter(rollout.hasStarted);
  const served = [stable, ...revisions].find(
    (each) => each && each !== next && (started.includes(each) || (each === stable && isProven(each))),
  );
  const { name, namespace } = workload.metadata;
  const hasPassed = restart !== undefined || hasPassedJobs(next);
  // The user may have stopped the workload for the migration, so only a failure starts the earlier revision again.
  const isHeld =
    started.length === 0
      ? !hasPassed && awaitsFailedJob(jobRunOf(template, namespace, view), job)
      : rollout.stopsFirst && started.every((each) => (restart ? each === stable : each !== next));
  if (served === undefined || !isHeld) return undefined;
  const isServing = started.some((each) => rollout.podsOf(each).some(isReady));
  const replaced = () => (isServing ? ({ kind: workload.kind, name } as PodDependency) : undefined);
  const unmet = unmetDependencies(template, namespace, replaced, view, () => hasPassed, { skipsSleeping: true });
  return unmet.length === 0 ? undefined : { wait: waitBeforeRollout(unmet), served };
}

/** Whether the first pod of this template would wait for a Job that keeps failing, or that was deleted after it failed. */
function awaitsFailedJob({ hasFailed, isMissing, isRunning }: JobRun, mark: RevisionMarks['job']): boolean {
  return hasFailed || (!isRunning && isMissing && mark === 'failed');
}

/**
 * Records that a returning revision waits for a running Job, so that neither its failure nor its deletion ends the wait.
 * A new revision records the failure of its Job, which pruning would erase.
 */
export function jobMark(revision: Revision, { now, serving, view }: Rollout): RevisionMarks['job'] {
  const before = marksOf(revision).job;
  if (isLastProven(revision)) return undefined;
  // The gated pods of a replaced revision must not start either.
  if (before === 'needed') return serving.retained.includes(revision) ? before : undefined;
  if (before !== 'failed' && (revision !== serving.current || revision === serving.stable)) return undefined;
  const run = jobRunOf(revisionTemplate(revision), revision.metadata.namespace, view);
  if (!isProven(revision)) return awaitsFailedJob(run, before) ? 'failed' : undefined;
  if (run.isRunning) return 'needed';
  if (run.isMissing) return before ?? { missingSinceMs: now.wallMs };
  // The missing Job may have been created, and have failed, between two reconciliations.
  return before !== undefined && run.hasFailed ? 'needed' : undefined;
}
