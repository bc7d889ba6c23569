import { canaryStateOf, type DeploymentCondition, type DeploymentStatus, formatTime, parseTime } from '@berth/api';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { Now } from '../controller.ts';
import { replicaLimits } from '../replica-health.ts';
import { rollbackCondition, rolledBack } from '../rollout/wait-condition.ts';
import { type ClaimedDeploymentState, type DeploymentState, specReplicasOf, targetOf } from './deployment-state.ts';

type Conditions = readonly DeploymentCondition[];

const progressing = 'Progressing';

/** Kubernetes' reasons of the condition `Progressing`, and `CanaryWaiting`. */
type ProgressReason =
  | 'NewReplicaSetCreated'
  | 'FoundNewReplicaSet'
  | 'ReplicaSetUpdated'
  | 'NewReplicaSetAvailable'
  | 'ProgressDeadlineExceeded'
  | 'ReplicaSetCreateError'
  | 'DeploymentPaused'
  | 'CanaryWaiting'
  | 'DeploymentResumed';

export function progressCondition(
  status: 'True' | 'False' | 'Unknown',
  reason: ProgressReason,
  message: string,
  now: Now,
): DeploymentCondition {
  const time = formatTime(now.wallMs);
  return { type: progressing, status, reason, message, lastUpdateTime: time, lastTransitionTime: time };
}

/** Kubernetes keeps the old condition, times included, when status and reason are the same. */
export function setProgress(conditions: Conditions, next: DeploymentCondition): Conditions {
  const before = findCondition(conditions, next.type);
  return before?.status === next.status && before.reason === next.reason ? conditions : withCondition(conditions, next);
}

/** Records a pause or resume in the `Progressing` condition, so that the deadline does not run during the pause. */
export function withPauseCondition({ deployment }: DeploymentState, conditions: Conditions, now: Now): Conditions {
  const before = findCondition(conditions, progressing);
  const paused = deployment.spec.paused === true;
  const notedAsPaused = before?.reason === 'DeploymentPaused';
  if (!hasDeadline(deployment) || before?.reason === 'ProgressDeadlineExceeded' || paused === notedAsPaused) {
    return conditions;
  }
  const next = paused
    ? progressCondition('Unknown', 'DeploymentPaused', 'Deployment is paused', now)
    : progressCondition('Unknown', 'DeploymentResumed', 'Deployment is resumed', now);
  return setProgress(conditions, next);
}

/** `kubectl rollout status` reads this: complete, still moving, or stuck for longer than `progressDeadlineSeconds`. */
export function withProgressCondition(
  state: DeploymentState,
  next: DeploymentStatus,
  { isInStep }: { readonly isInStep: boolean },
  now: Now,
): Conditions {
  const { deployment, current } = state;
  const conditions = next.conditions ?? [];
  if (!hasDeadline(deployment)) return withoutCondition(conditions, progressing);
  const before = findCondition(conditions, progressing);
  if (deployment.spec.paused === true) return conditions;
  if (!isInStep && before?.reason === 'NewReplicaSetAvailable' && next.replicas === next.updatedReplicas)
    return conditions;
  const subject =
    current === undefined ? `Deployment "${deployment.metadata.name}"` : `ReplicaSet "${current.metadata.name}"`;
  if (isComplete(state, next)) {
    const message = `${subject} has successfully progressed.`;
    return setProgress(conditions, progressCondition('True', 'NewReplicaSetAvailable', message, now));
  }
  if (isInStep)
    return setProgress(
      conditions,
      progressCondition('True', 'CanaryWaiting', `${subject} waits for a canary step.`, now),
    );
  if (before?.reason === 'CanaryWaiting' || hasProgressed(deployment.status ?? {}, next)) {
    return withCondition(conditions, progressCondition('True', 'ReplicaSetUpdated', `${subject} is progressing.`, now));
  }
  if ((deadlineInMs(state, conditions, now) ?? 1) <= 0) {
    const message = `${subject} has timed out progressing.`;
    return setProgress(conditions, progressCondition('False', 'ProgressDeadlineExceeded', message, now));
  }
  return conditions;
}

/** Whether a rollout has made no progress for `progressDeadlineSeconds`. */
export function isOverdue(state: DeploymentState, now: Now): boolean {
  const conditions = state.deployment.status?.conditions ?? [];
  const isNoted = findCondition(conditions, progressing)?.reason === 'ProgressDeadlineExceeded';
  return isNoted || (deadlineInMs(state, conditions, now) ?? 1) <= 0;
}

/**
 * Records an automatic rollback. The reason must be `ProgressDeadlineExceeded`, because it is the only one that makes
 * `kubectl rollout status` fail.
 */
export function withRollbackConditions(state: ClaimedDeploymentState, conditions: Conditions, now: Now): Conditions {
  const { deployment, serving } = state;
  const isDown = specReplicasOf(deployment) > 0 && (targetOf(state).current?.status?.readyReplicas ?? 0) === 0;
  const rollback = rollbackCondition({ serving, workload: deployment }, { isDown }, now);
  if (rollback === undefined) return withoutCondition(conditions, rolledBack);
  const { lastTransitionTime: time, message } = rollback;
  const before = findCondition(conditions, rolledBack);
  const noted =
    before?.message === message ? conditions : withCondition(conditions, { ...rollback, lastUpdateTime: time });
  const exceeded = progressCondition('False', 'ProgressDeadlineExceeded', message, now);
  const progress = findCondition(noted, progressing);
  return progress?.reason === exceeded.reason && progress?.message === message ? noted : withCondition(noted, exceeded);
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

/** The time until the progress deadline. Undefined if the rollout is complete, paused or already past the deadline. */
export function deadlineInMs({ deployment }: DeploymentState, conditions: Conditions, now: Now): number | undefined {
  const before = findCondition(conditions, progressing);
  const over: readonly (string | undefined)[] = [
    'NewReplicaSetAvailable',
    'ProgressDeadlineExceeded',
    'DeploymentPaused',
    'CanaryWaiting',
  ];
  if (!hasDeadline(deployment) || before === undefined || over.includes(before.reason)) return undefined;
  const since = parseTime(before.lastUpdateTime ?? '') ?? now.wallMs;
  return since + replicaLimits(deployment).deadlineMs - now.wallMs;
}

export function hasDeadline({ spec }: DeploymentState['deployment']): boolean {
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
