import { upgradeDomainLabel } from '@berth/api';
import { isProven, marksOf, type ServingRevisions, workloadMarksOf } from '@berth/api/rollout';
import { replicaLimits } from '../replica-health.ts';
import { dependencyHold, type Hold } from './dependency-wait.ts';
import { canRollBack, type Revision, type Rollout, replicasOf } from './rollout.ts';
import { isUnavailable, missedDeadline } from './rollout-deadline.ts';
import { evaluateRollout, type Findings, quietPollMs } from './rollout-verdict.ts';
import { dependencyPollMs, waitForAdmission } from './wait-condition.ts';

/** What the marks of the revisions ask for. */
type Course = 'canary' | 'rolling' | 'restartingStable' | 'rollingBack' | 'complete';

/** Empty without a candidate that can be rolled back. `isUnavailable`: the time until its deadline runs. */
type Evaluation = Findings & { readonly isUnavailable?: boolean };

/** `docs/internals/rollouts.md` has the diagram. */
export type Phase<R extends Revision = Revision> =
  | (Evaluation & { readonly kind: 'restoring' | 'waking' | 'paused' | Course })
  | (Evaluation & { readonly kind: 'awaitingJob' | 'awaitingAdmission' } & Hold<R>);

/** Whether a pause interrupts a course, and whether the course can wait before its first pod. */
const courses: Readonly<Record<Course, { readonly pauses: boolean; readonly waits: boolean }>> = {
  // A canary keeps its step, and is still evaluated.
  canary: { pauses: false, waits: false },
  rolling: { pauses: true, waits: true },
  restartingStable: { pauses: true, waits: true },
  rollingBack: { pauses: true, waits: false },
  complete: { pauses: true, waits: true },
};

export function rolloutPhase<R extends Revision>(rollout: Rollout<R>): Phase<R> {
  const course = courseOf(rollout.serving);
  const { pauses, waits } = courses[course];
  const suspension = workloadMarksOf(rollout.workload).isRestoring ? 'restoring' : rollout.suspension;
  if (suspension !== undefined && (suspension !== 'paused' || pauses)) return { kind: suspension };
  const hold = waits ? dependencyHold(rollout) : undefined;
  if (hold !== undefined) return { kind: 'awaitingJob', ...hold, recheckInMs: dependencyPollMs };
  const findings = findingsOf(rollout);
  const unadmitted = waits ? admissionHold(rollout) : undefined;
  return unadmitted ? { kind: 'awaitingAdmission', ...unadmitted, ...findings } : { kind: course, ...findings };
}

function courseOf({ current, hasOpenSteps, rejected, restart, stable }: ServingRevisions<Revision>): Course {
  if (rejected !== undefined) return restart === undefined ? 'rollingBack' : 'restartingStable';
  return hasOpenSteps ? 'canary' : current !== undefined && current === stable ? 'complete' : 'rolling';
}

/** No old pod stops until a new one, or its dry run, has passed admission. */
function admissionHold<R extends Revision>(rollout: Rollout<R>): Hold<R> | undefined {
  const { candidate, stable } = rollout.serving;
  const { admission } = marksOf(candidate);
  if (!canRollBack(rollout) || rollout.maxUnavailable === 0 || admission === 'passed') return undefined;
  if (replicasOf(rollout).fresh.length > 0 || !rollout.wantsReplica()) return undefined;
  return { wait: waitForAdmission(admission?.refusal), served: stable };
}

function findingsOf(rollout: Rollout): Evaluation {
  const { now, serving, view, workload } = rollout;
  if (!canRollBack(rollout) || serving.candidate === undefined) return {};
  const sample = {
    ...replicasOf(rollout),
    comparesZones: upgradeDomainLabel(workload.metadata) !== undefined,
    ...rollout.evidence(),
    limits: replicaLimits(workload),
    wasUnanswered: marksOf(serving.candidate).isUnanswered,
    isReturning: isProven(serving.candidate),
  };
  // Without a pod, there is no signal, and no request can be answered.
  const idle = rollout.wantsReplica() ? { recheckInMs: quietPollMs } : {};
  const found: Findings = sample.fresh.length > 0 || serving.hasOpenSteps ? evaluateRollout(sample, view, now) : idle;
  if (found.failure !== undefined || !isUnavailable(rollout)) return found;
  return { ...found, isUnavailable: true, failure: missedDeadline(rollout) };
}
