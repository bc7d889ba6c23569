import {
  type BasicCondition,
  formatTime,
  type ReplicaSet,
  type ReplicaSetStatus,
  type Stored,
  sameValue,
} from '@berth/api';
import { findCondition, withCondition, withoutCondition } from '../conditions.ts';
import type { Now, Write, WriteRejection } from '../controller.ts';
import type { PodCounts } from './pod-counts.ts';
import type { ReplicaOwner } from './replica-owner.ts';

const failureCondition = 'ReplicaFailure';

export function replicaSetStatus(
  replicaSet: Stored<ReplicaSet>,
  { counted, terminating }: PodCounts,
  conditions: readonly BasicCondition[],
): ReplicaSetStatus {
  const wantedLabels = replicaSet.spec.template?.metadata?.labels ?? {};
  return {
    replicas: counted.length,
    fullyLabeledReplicas: counted.filter(({ pod }) => {
      for (const key in wantedLabels) if (pod.metadata.labels?.[key] !== wantedLabels[key]) return false;
      return true;
    }).length,
    readyReplicas: counted.filter(({ ready }) => ready).length,
    availableReplicas: counted.filter(({ available }) => available).length,
    // A ReplicationController has no such field.
    ...(replicaSet.kind === 'ReplicationController' ? {} : { terminatingReplicas: terminating }),
    observedGeneration: replicaSet.metadata.generation ?? 0,
    ...(conditions.length === 0 ? {} : { conditions }),
  };
}

export function statusWrites(
  owner: ReplicaOwner,
  replicaSet: Stored<ReplicaSet>,
  status: ReplicaSetStatus,
): readonly Write[] {
  if (sameValue(replicaSet.status, status)) return [];
  return [{ kind: 'updateStatus', resource: owner.resource, object: owner.toStored({ ...replicaSet, status }) }];
}

/** The last failure stays visible until the count is right again. */
export function remainingConditions(replicaSet: Stored<ReplicaSet>, countIsRight: boolean): readonly BasicCondition[] {
  const conditions = replicaSet.status?.conditions ?? [];
  return countIsRight ? withoutCondition(conditions, failureCondition) : conditions;
}

export function withFailure(
  replicaSet: Stored<ReplicaSet>,
  rejection: WriteRejection,
  now: Now,
): readonly BasicCondition[] {
  const conditions = replicaSet.status?.conditions ?? [];
  const reason = rejection.write.kind === 'delete' ? 'FailedDelete' : 'FailedCreate';
  // Each rejection may name a different pod, and each status write would trigger an immediate retry.
  if (findCondition(conditions, failureCondition)?.reason === reason) return conditions;
  return withCondition<BasicCondition>(conditions, {
    type: failureCondition,
    status: 'True',
    reason,
    message: rejection.message,
    lastTransitionTime: formatTime(now.wallMs),
  });
}
