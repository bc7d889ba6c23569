import {
  canaryStateOf,
  type DeploymentCondition,
  type DeploymentStatus,
  formatTime,
  type ReplicaSetCondition,
  revisionNumber,
  sameValue,
} from '@berth/api';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { Now, Write } from '../controller.ts';
import { withRevision } from './deployment-annotations.ts';
import { allSets, type DeploymentState, specReplicasOf, specSize, total } from './deployment-state.ts';
import { rolloutBounds } from './rollout-bounds.ts';

/** Sums over the ReplicaSets, as they were seen before this plan. */
export function deploymentStatus(
  state: DeploymentState,
  conditions: readonly DeploymentCondition[],
  now: Now,
): DeploymentStatus {
  const { deployment } = state;
  const sets = allSets(state);
  const available = total(sets, ({ status }) => status?.availableReplicas ?? 0);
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
    conditions: withReplicaFailureCondition(state, withAvailableCondition(state, available, conditions, now)),
  };
}

/** Clients take a rollout for complete when all replicas are updated, so with open steps one of them never counts. */
export function updatedReplicas({ current, old }: DeploymentState): number {
  const count = current?.status?.replicas ?? 0;
  const isAlone = total(old, ({ status }) => status?.replicas ?? 0) === 0;
  return isAlone && canaryStateOf(current)?.phase === 'steps' ? Math.max(0, count - 1) : count;
}

/** Also writes the Deployment's revision annotation, which `kubectl rollout history` and `undo` read. */
export function statusWrites(
  { deployment }: DeploymentState,
  status: DeploymentStatus,
  revision: bigint = revisionNumber(deployment),
): readonly Write[] {
  const isRevised = revision !== revisionNumber(deployment);
  if (!isRevised && sameValue(deployment.status, status)) return [];
  const annotations = withRevision(deployment.metadata.annotations, revision);
  const metadata = isRevised ? { ...deployment.metadata, annotations } : deployment.metadata;
  const object: DeploymentState['deployment'] = { ...deployment, metadata, status };
  return [
    { kind: 'updateStatus', resource: 'deployments.apps', object, ...(isRevised ? { alsoAnnotations: true } : {}) },
  ];
}

function withAvailableCondition(
  { deployment }: DeploymentState,
  available: number,
  conditions: readonly DeploymentCondition[],
  now: Now,
): readonly DeploymentCondition[] {
  const enough = available >= specReplicasOf(deployment) - rolloutBounds(deployment).maxUnavailable;
  const time = formatTime(now.wallMs);
  const next: DeploymentCondition = {
    type: 'Available',
    status: enough ? 'True' : 'False',
    reason: enough ? 'MinimumReplicasAvailable' : 'MinimumReplicasUnavailable',
    message: `Deployment ${enough ? 'has' : 'does not have'} minimum availability.`,
    lastUpdateTime: time,
    lastTransitionTime: time,
  };
  return findCondition(conditions, next.type)?.status === next.status ? conditions : withCondition(conditions, next);
}

/** The failure of the current ReplicaSet, or else of an old one, is shown on the Deployment too. */
function withReplicaFailureCondition(
  { current, old }: DeploymentState,
  conditions: readonly DeploymentCondition[],
): readonly DeploymentCondition[] {
  const failure = [...(current === undefined ? [] : [current]), ...old]
    .map(({ status }): ReplicaSetCondition | undefined => findCondition(status?.conditions, 'ReplicaFailure'))
    .find((condition) => condition?.status === 'True');
  if (failure === undefined) return withoutCondition(conditions, 'ReplicaFailure');
  const { lastTransitionTime } = failure;
  return withCondition<DeploymentCondition>(conditions, {
    ...failure,
    ...(lastTransitionTime === undefined ? {} : { lastUpdateTime: lastTransitionTime }),
  });
}
