import {
  isLastProven,
  isProven,
  marksOf,
  type PodDependency,
  type PodTemplateSpec,
  type RevisionMarks,
  revisionTemplate,
  startDependencies,
  verdictOf,
} from '@berth/api';
import type { Now, View } from '../controller.ts';
import { jobRunOf, unmetDependencies } from '../order/pod-dependency.ts';
import { hasPassedJobs } from '../order/upgrade-order.ts';
import type { Revision, Rollout } from './rollout.ts';
import { type Wait, waitBeforeRollout } from './wait-condition.ts';

/** Helm and kubectl can write a workload before its Job. */
const jobCreationMs = 5_000;

/** The new revision gets no pod yet, and `served` keeps its own. */
export interface Hold<R> {
  readonly wait: Wait;
  readonly served: R;
}

/**
 * A rollout does not stop old pods while its new pods would only wait for their dependencies, so the old ones keep
 * serving during a migration, and after one that failed.
 */
export function dependencyHold<R extends Revision>(rollout: Rollout<R>, view: View, now: Now): Hold<R> | undefined {
  const { revisions, serving, workload } = rollout;
  const { restart, stable } = serving;
  const [next, template] = restart ? [serving.candidate, restart] : [serving.current, workload.spec.template];
  if (workload.spec.replicas === 0 || verdictOf(next) !== undefined || startDependencies(template).length === 0)
    return undefined;
  const isSet = workload.kind !== 'Deployment';
  const started = revisions.filter(rollout.hasStarted);
  const [served] = [stable, ...revisions].filter(
    (each) => each && (isSet || each !== next) && (started.includes(each) || (each === stable && isProven(each))),
  );
  if (served === undefined || served === next || (restart && isSet && served !== stable)) return undefined;
  const { name, namespace } = workload.metadata;
  const hasPassed = () => restart !== undefined || (hasPassedJobs(next) && !expectsJob(next, now));
  // The user may have stopped the workload for the migration, so only a failure starts the earlier revision again.
  const isHeld =
    started.length === 0
      ? (isSet || !hasPassed()) && awaitsFailedJob(template, namespace, view, next)
      : rollout.stopsFirst && !started.some((each) => each === next);
  if (!isHeld) return undefined;
  const isServing = revisions.some((each) => 'status' in each && (each.status?.readyReplicas ?? 0) > 0);
  const replaced = () => (isServing ? ({ kind: workload.kind, name } as PodDependency) : undefined);
  const unmet = unmetDependencies(template, namespace, replaced, view, hasPassed, isSet ? 'Job' : undefined);
  return unmet.length === 0 ? undefined : { wait: waitBeforeRollout(unmet), served };
}

/** Whether the first pod of this template would wait for a Job that keeps failing, or that was deleted after it failed. */
function awaitsFailedJob(
  template: PodTemplateSpec,
  namespace: string | undefined,
  view: View,
  revision: Revision | undefined,
): boolean {
  const { hasFailed, isMissing, isRunning } = jobRunOf(template, namespace, view);
  return hasFailed || (!isRunning && isMissing && marksOf(revision).job === 'failed');
}

/**
 * Records that a returning revision waits for a running Job, so that neither its failure nor its deletion ends the wait.
 * A new revision records the failure of its Job, which pruning would erase.
 */
export function jobMark(revision: Revision, { serving }: Rollout, view: View, now: Now): RevisionMarks['job'] {
  const before = marksOf(revision).job;
  if (isLastProven(revision)) return undefined;
  // The gated pods of a replaced revision must not start either.
  if (before === 'needed') return serving.retained.includes(revision) ? before : undefined;
  if (before !== 'failed' && (revision !== serving.current || revision === serving.stable)) return undefined;
  const [template, { namespace }] = [revisionTemplate(revision), revision.metadata];
  if (!isProven(revision)) return awaitsFailedJob(template, namespace, view, revision) ? 'failed' : undefined;
  const { hasFailed, isMissing, isRunning } = jobRunOf(template, namespace, view);
  if (isRunning) return 'needed';
  if (isMissing) return before ?? { missingSinceMs: now.wallMs };
  // The missing Job may have been created, and have failed, between two reconciliations.
  return before !== undefined && hasFailed ? 'needed' : undefined;
}

/** Whether the command that has returned to this revision may still create its Job. */
export function expectsJob(revision: Revision | undefined, now: Now): boolean {
  const { job } = marksOf(revision);
  return typeof job === 'object' && Math.abs(now.wallMs - job.missingSinceMs) <= jobCreationMs;
}
