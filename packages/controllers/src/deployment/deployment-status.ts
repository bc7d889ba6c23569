import { type DeploymentCondition, type DeploymentStatus, formatTime, sameValue } from '@berth/api';
import { canaryStateOf, marksOf, revisionNumber } from '@berth/api/rollout';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { NewObject, Now, Plan, Write } from '../controller.ts';
import type { Phase } from '../rollout/rollout-phase.ts';
import { type Conditions, waitEvents } from '../rollout/wait-condition.ts';
import { canaryWait, waitsForOtherCanary } from './canary-wait.ts';
import { withRevision } from './deployment-annotations.ts';
import {
  deadlineInMs,
  isComplete,
  progressing,
  withPauseCondition,
  withProgress,
  withProgressCondition,
  withRollbackConditions,
  withStartCondition,
} from './deployment-progress.ts';
import {
  allSets,
  currentRevision,
  type DeploymentRollout,
  type DeploymentState,
  specReplicasOf,
  specSize,
  total,
} from './deployment-state.ts';
import { rolloutBounds } from './rollout-bounds.ts';
import { reasonsWithoutEvent, withWaitingCondition } from './rollout-wait.ts';

interface DeploymentReport {
  /** The status and its events. */
  readonly writes: readonly Write[];
  /** All replicas have the revision that they should have, and are available. */
  readonly isComplete: boolean;
  readonly isInStep: boolean;
  readonly deadlineInMs: number | undefined;
}

/** `created` is the ReplicaSet that this plan creates. */
export function deploymentReport(rollout: DeploymentRollout, phase: Phase, created?: NewObject): DeploymentReport {
  const { current, deployment, now, serving, target } = rollout;
  const isHeld = phase.kind === 'awaitingJob';
  const name = isHeld ? undefined : (created ?? current)?.metadata.name;
  const paused = withPauseCondition(rollout);
  const counts = deploymentStatus(target, name === undefined ? paused : withStartCondition(rollout, paused, name), now);
  // Clients take a rollout for complete when all replicas are updated, so one of a suspect revision does not count.
  const isSuspect = phase.suspicion !== undefined || marksOf(target.current).isUnanswered;
  const uncounted = Number(isSuspect && isComplete(target, counts));
  const status = { ...counts, updatedReplicas: Math.max(0, updatedReplicas(target) - uncounted) };
  const isDone = isComplete(target, status);
  const isInStep = canaryWait(rollout) !== undefined || waitsForOtherCanary(rollout);
  // The failure of an earlier template says nothing about one that waits for its dependencies.
  const kept = counts.conditions?.filter(
    (each) => serving.rejected || each.type !== progressing || each.status !== 'False',
  );
  const progressed = isHeld || serving.rejected ? (kept ?? []) : withProgressCondition(rollout, status, { isInStep });
  const progress = withRollbackConditions(rollout, progressed);
  const conditions = withWaitingCondition(rollout, phase, progress, { isComplete: isDone });
  const written = { ...status, updatedReplicas: Math.max(0, updatedReplicas(rollout) - uncounted), conditions };
  const events = waitEvents(deployment, conditions, reasonsWithoutEvent(deployment));
  const writes = [
    ...statusWrites(rollout, written, name === undefined ? undefined : currentRevision(rollout)),
    ...events,
  ];
  return { writes, isComplete: isDone, isInStep, deadlineInMs: deadlineInMs(rollout, progress) };
}

export function creationRejected(state: DeploymentState, { metadata }: NewObject, why: string, now: Now): Plan {
  const { deployment: about } = state;
  const message = `Failed to create new replica set "${metadata.name}": ${why}`;
  const conditions = withProgress(about.status?.conditions ?? [], 'ReplicaSetCreateError', message, now);
  const event: Write = { kind: 'event', about, type: 'Warning', reason: 'ReplicaSetCreateError', message };
  return { writes: [...statusWrites(state, deploymentStatus(state, conditions, now)), event] };
}

/** Sums over the ReplicaSets, as they were seen before this plan. */
function deploymentStatus(state: DeploymentState, conditions: Conditions, now: Now): DeploymentStatus {
  const { deployment } = state;
  const sets = allSets(state);
  const available = total(sets, ({ status }) => status?.availableReplicas ?? 0);
  const enough = available >= specReplicasOf(deployment) - rolloutBounds(deployment).maxUnavailable;
  const { collisionCount } = deployment.status ?? {};
  return {
    observedGeneration: deployment.metadata.generation ?? 0,
    replicas: total(sets, ({ status }) => status?.replicas ?? 0),
    updatedReplicas: updatedReplicas(state),
    readyReplicas: total(sets, ({ status }) => status?.readyReplicas ?? 0),
    availableReplicas: available,
    unavailableReplicas: Math.max(0, total(sets, specSize) - available),
    terminatingReplicas: total(sets, ({ status }) => status?.terminatingReplicas ?? 0),
    ...(collisionCount === undefined ? {} : { collisionCount }),
    conditions: withReplicaFailureCondition(state, withAvailableCondition(conditions, { enough }, now)),
  };
}

/** Clients take a rollout for complete when all replicas are updated, so with open steps one of them never counts. */
function updatedReplicas({ current, old }: DeploymentState): number {
  const count = current?.status?.replicas ?? 0;
  const isAlone = total(old, ({ status }) => status?.replicas ?? 0) === 0;
  return isAlone && canaryStateOf(current)?.phase === 'steps' ? Math.max(0, count - 1) : count;
}

/** Also writes the Deployment's revision annotation, which `kubectl rollout history` and `undo` read. */
export function statusWrites(
  { deployment }: DeploymentState,
  next: DeploymentStatus,
  revision: bigint = revisionNumber(deployment),
): readonly Write[] {
  const isRevised = revision !== revisionNumber(deployment);
  const status = { ...next, ...(next.conditions && { conditions: next.conditions.map(withUpdateTime) }) };
  if (!isRevised && sameValue(deployment.status, status)) return [];
  const annotations = withRevision(deployment.metadata.annotations, revision);
  const metadata = isRevised ? { ...deployment.metadata, annotations } : deployment.metadata;
  const object: DeploymentState['deployment'] = { ...deployment, metadata, status };
  return [
    { kind: 'updateStatus', resource: 'deployments.apps', object, ...(isRevised ? { alsoAnnotations: true } : {}) },
  ];
}

/** Only a Deployment has this field. Except in `Progressing`, it is the time of the last transition. */
function withUpdateTime(condition: DeploymentCondition): DeploymentCondition {
  const { lastTransitionTime, lastUpdateTime = lastTransitionTime } = condition;
  return lastUpdateTime === undefined ? condition : { ...condition, lastUpdateTime };
}

function withAvailableCondition(
  conditions: Conditions,
  { enough }: { readonly enough: boolean },
  now: Now,
): Conditions {
  const next: DeploymentCondition = {
    type: 'Available',
    status: enough ? 'True' : 'False',
    reason: enough ? 'MinimumReplicasAvailable' : 'MinimumReplicasUnavailable',
    message: `Deployment ${enough ? 'has' : 'does not have'} minimum availability.`,
    lastTransitionTime: formatTime(now.wallMs),
  };
  return findCondition(conditions, next.type)?.status === next.status ? conditions : withCondition(conditions, next);
}

/** The failure of the current ReplicaSet, or else of an old one, is shown on the Deployment too. */
function withReplicaFailureCondition({ current, old }: DeploymentState, conditions: Conditions): Conditions {
  const failure = [current, ...old]
    .map((set) => findCondition(set?.status?.conditions, 'ReplicaFailure'))
    .find((condition) => condition?.status === 'True');
  return failure
    ? withCondition<DeploymentCondition>(conditions, failure)
    : withoutCondition(conditions, 'ReplicaFailure');
}
