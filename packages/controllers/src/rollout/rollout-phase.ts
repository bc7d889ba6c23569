import {
  hasAutoRollback,
  isProven,
  marksOf,
  type ServingRevisions,
  upgradeDomainLabel,
  workloadMarksOf,
} from '@berth/api';
import type { Now, View } from '../controller.ts';
import { replicaLimits } from '../replica-health.ts';
import { dependencyHold, type Hold } from './dependency-wait.ts';
import type { Revision, Rollout } from './rollout.ts';
import { evaluateRollout, notEvaluated, type Verdict } from './rollout-verdict.ts';
import { waitForProbes } from './wait-condition.ts';

/** The phases in which a candidate replaces the stable revision, and can fail. */
type Trial = 'canary' | 'rolling' | 'restartingStable';

/** `docs/internals/rollouts.md` has the diagram. */
export type Phase<R extends Revision = Revision> =
  | { readonly kind: 'restoring' | 'waking' | 'paused' | 'rollingBack' | 'complete' }
  | ({ readonly kind: 'awaitingJob' } & Hold<R>)
  | { readonly kind: Trial; readonly verdict: Verdict };

/** What the marks of the revisions ask for. */
type Course = Trial | 'rollingBack' | 'complete';

/** What becomes of each course while the user has paused the workload, and whether its new pods can wait for dependencies. */
const courses: Readonly<Record<Course, { readonly pauses: boolean; readonly waits: boolean }>> = {
  // A canary keeps its step, and is still evaluated.
  canary: { pauses: false, waits: false },
  rolling: { pauses: true, waits: true },
  restartingStable: { pauses: true, waits: true },
  rollingBack: { pauses: true, waits: false },
  complete: { pauses: true, waits: true },
};

export function rolloutPhase<R extends Revision>(rollout: Rollout<R>, view: View, now: Now): Phase<R> {
  const course = courseOf(rollout.serving);
  const { pauses, waits } = courses[course];
  const suspension = workloadMarksOf(rollout.workload).isRestoring ? 'restoring' : rollout.suspension;
  if (suspension !== undefined && (suspension !== 'paused' || pauses)) return { kind: suspension };
  const hold = waits ? dependencyHold(rollout, view, now) : undefined;
  if (hold !== undefined) return { kind: 'awaitingJob', ...hold };
  return course === 'rollingBack' || course === 'complete'
    ? { kind: course }
    : { kind: course, verdict: verdictOn(rollout, view, now) };
}

function courseOf({ current, hasOpenSteps, rejected, restart, stable }: ServingRevisions<Revision>): Course {
  if (rejected !== undefined) return restart === undefined ? 'rollingBack' : 'restartingStable';
  return hasOpenSteps ? 'canary' : current !== undefined && current === stable ? 'complete' : 'rolling';
}

function verdictOn<R extends Revision>(rollout: Rollout<R>, view: View, now: Now): Verdict {
  const { serving, workload } = rollout;
  const sample = hasAutoRollback(workload) ? rollout.sample() : undefined;
  if (sample === undefined) return notEvaluated;
  const verdict = evaluateRollout(
    {
      comparesZones: upgradeDomainLabel(workload.metadata) !== undefined,
      ...sample,
      limits: replicaLimits(workload),
      wasUnanswered: marksOf(serving.candidate).isUnanswered,
      isReturning: isProven(serving.candidate),
    },
    view,
    now,
  );
  // The ControllerRevision was deleted. It has to be created again first.
  const hasNoRecord = verdict.kind === 'failed' && serving.candidate === undefined;
  return hasNoRecord ? { kind: 'suspect', wait: waitForProbes, recheckInMs: 1_000 } : verdict;
}

export function verdictIn(phase: Phase): Verdict {
  return 'verdict' in phase ? phase.verdict : notEvaluated;
}
