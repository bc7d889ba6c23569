import { type DeploymentStatus, formatTime } from '@berth/api';
import { parseTime } from '@berth/api/basics';
import { canaryStateOf, marksOf, revisionNumber } from '@berth/api/rollout';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { Now } from '../controller.ts';
import { replicaLimits } from '../replica-health.ts';
import { canRollBack } from '../rollout/rollout.ts';
import { type Conditions, rolledBack, withRollback } from '../rollout/wait-condition.ts';
import { currentRevision, type DeploymentRollout, type DeploymentState, specReplicasOf } from './deployment-state.ts';

export const progressing = 'Progressing';

/** Kubernetes' reasons of the condition `Progressing`, and `CanaryWaiting`, each with its status. */
const statuses = {
  NewReplicaSetCreated: 'True',
  FoundNewReplicaSet: 'True',
  ReplicaSetUpdated: 'True',
  NewReplicaSetAvailable: 'True',
  CanaryWaiting: 'True',
  ProgressDeadlineExceeded: 'False',
  ReplicaSetCreateError: 'False',
  DeploymentPaused: 'Unknown',
  DeploymentResumed: 'Unknown',
} as const;
type Reason = keyof typeof statuses;

/** Begins the time until the deadline again. */
function renewed(conditions: Conditions, reason: Reason, message: string, now: Now): Conditions {
  const [status, time] = [statuses[reason], formatTime(now.wallMs)];
  return withCondition(conditions, {
    type: progressing,
    status,
    reason,
    message,
    lastUpdateTime: time,
    lastTransitionTime: time,
  });
}

/** Kubernetes keeps the old condition, times included, when the reason is the same. */
export function withProgress(conditions: Conditions, reason: Reason, message: string, now: Now): Conditions {
  return findCondition(conditions, progressing)?.reason === reason
    ? conditions
    : renewed(conditions, reason, message, now);
}

/** With `Recreate`, a new template has no ReplicaSet until the old pods have stopped, and must not seem to have failed. */
function withoutEarlierFailure({ current, deployment: { metadata, status }, serving }: DeploymentRollout): Conditions {
  const conditions = status?.conditions ?? [];
  const isNew = current === undefined && status?.observedGeneration !== metadata.generation;
  const isOver = isNew || (serving.rejected === undefined && findCondition(conditions, rolledBack) !== undefined);
  return isOver ? conditions.filter(({ reason }) => reason !== 'ProgressDeadlineExceeded') : conditions;
}

/** Records a pause or resume in the `Progressing` condition, so that the deadline does not run during the pause. */
export function withPauseCondition(rollout: DeploymentRollout): Conditions {
  const { deployment, now } = rollout;
  const conditions = withoutEarlierFailure(rollout);
  const { reason } = findCondition(conditions, progressing) ?? {};
  if (!hasDeadline(deployment) || reason === 'ProgressDeadlineExceeded') return conditions;
  if (deployment.spec.paused === true) return withProgress(conditions, 'DeploymentPaused', 'Deployment is paused', now);
  return reason === 'DeploymentPaused'
    ? renewed(conditions, 'DeploymentResumed', 'Deployment is resumed', now)
    : conditions;
}

/** Starts the deadline for the ReplicaSet of this name. With automatic rollback, each attempt gets a new one. */
export function withStartCondition(rollout: DeploymentRollout, conditions: Conditions, name: string): Conditions {
  const { current, deployment, now, serving } = rollout;
  if (!hasDeadline(deployment)) return conditions;
  if (current === undefined)
    return withProgress(conditions, 'NewReplicaSetCreated', `Created new replica set "${name}"`, now);
  const before = findCondition(conditions, progressing);
  const isTried = canRollBack(rollout) && serving.candidate === current && deployment.spec.paused !== true;
  const isReopened = before?.reason === 'NewReplicaSetAvailable' && !isComplete(rollout, deployment.status ?? {});
  const isNew =
    before === undefined || (isTried && (isReopened || currentRevision(rollout) !== revisionNumber(deployment)));
  return isNew ? renewed(conditions, 'FoundNewReplicaSet', `Found new replica set "${name}"`, now) : conditions;
}

/** `kubectl rollout status` reads this: complete, still moving, or stuck for longer than `progressDeadlineSeconds`. */
export function withProgressCondition(
  rollout: DeploymentRollout,
  next: DeploymentStatus,
  { isInStep }: { readonly isInStep: boolean },
): Conditions {
  const { current, deployment, now } = rollout;
  const conditions = next.conditions ?? [];
  if (!hasDeadline(deployment)) return withoutCondition(conditions, progressing);
  const { reason } = findCondition(conditions, progressing) ?? {};
  const staysComplete = !isInStep && reason === 'NewReplicaSetAvailable' && next.replicas === next.updatedReplicas;
  if (deployment.spec.paused === true || staysComplete) return conditions;
  const subject =
    current === undefined ? `Deployment "${deployment.metadata.name}"` : `ReplicaSet "${current.metadata.name}"`;
  if (isComplete(rollout, next))
    return withProgress(conditions, 'NewReplicaSetAvailable', `${subject} has successfully progressed.`, now);
  if (isInStep) return withProgress(conditions, 'CanaryWaiting', `${subject} waits for a canary step.`, now);
  if (reason === 'CanaryWaiting' || hasProgressed(deployment.status ?? {}, next))
    return renewed(conditions, 'ReplicaSetUpdated', `${subject} is progressing.`, now);
  if ((deadlineInMs(rollout, conditions) ?? 1) > 0) return conditions;
  return withProgress(conditions, 'ProgressDeadlineExceeded', `${subject} has timed out progressing.`, now);
}

/** After a rollback, the reason must be `ProgressDeadlineExceeded`: no other makes `kubectl rollout status` fail. */
export function withRollbackConditions(rollout: DeploymentRollout, conditions: Conditions): Conditions {
  const isDown = specReplicasOf(rollout.deployment) > 0 && (rollout.target.current?.status?.readyReplicas ?? 0) === 0;
  const noted = withRollback(conditions, rollout, { isDown });
  const { message } = findCondition(noted, rolledBack) ?? {};
  if (message === undefined || findCondition(noted, progressing)?.message === message) return noted;
  return renewed(noted, 'ProgressDeadlineExceeded', message, rollout.now);
}

export function isComplete({ current, deployment }: DeploymentState, status: DeploymentStatus): boolean {
  const wanted = specReplicasOf(deployment);
  return (
    canaryStateOf(current)?.phase !== 'steps' &&
    (status.updatedReplicas ?? 0) === wanted &&
    (status.replicas ?? 0) === wanted &&
    (status.availableReplicas ?? 0) === wanted &&
    (status.observedGeneration ?? 0) >= (deployment.metadata.generation ?? 0)
  );
}

/** The time until the progress deadline, or 0 after it. Undefined if the rollout is complete, paused or in a step. */
export function deadlineInMs(
  { current, deployment, now }: DeploymentRollout,
  conditions: Conditions | undefined = deployment.status?.conditions,
): number | undefined {
  const { lastUpdateTime = '', reason = 'NewReplicaSetAvailable' } = findCondition(conditions, progressing) ?? {};
  if (reason === 'ProgressDeadlineExceeded') return 0;
  if (!hasDeadline(deployment) || ['NewReplicaSetAvailable', 'DeploymentPaused', 'CanaryWaiting'].includes(reason))
    return undefined;
  // Clients must not see a missed deadline just before the rollback.
  const sinceMs = Math.max(parseTime(lastUpdateTime) ?? now.wallMs, marksOf(current).unavailableSinceMs ?? 0);
  return Math.max(0, sinceMs + replicaLimits(deployment).deadlineMs - now.wallMs);
}

function hasDeadline({ spec }: DeploymentState['deployment']): boolean {
  // The largest 32-bit number is Kubernetes' way to say "never".
  return spec.progressDeadlineSeconds !== undefined && spec.progressDeadlineSeconds < 2_147_483_647;
}

function hasProgressed(before: DeploymentStatus, next: DeploymentStatus): boolean {
  const old = (status: DeploymentStatus): number => (status.replicas ?? 0) - (status.updatedReplicas ?? 0);
  return (
    (next.updatedReplicas ?? 0) > (before.updatedReplicas ?? 0) ||
    old(next) < old(before) ||
    (next.readyReplicas ?? 0) > (before.readyReplicas ?? 0) ||
    (next.availableReplicas ?? 0) > (before.availableReplicas ?? 0)
  );
}
