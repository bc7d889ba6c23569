import type { ReplicaSet, Stored } from '@berth/api';
import { hasAutoRollback } from '@berth/api/rollout';
import { compareAge } from '../object-key.ts';
import { desiredReplicas, maxReplicas } from './deployment-annotations.ts';
import { allSets, type DeploymentState, specReplicasOf, specSize, total } from './deployment-state.ts';
import type { Sizing } from './rolling-update.ts';
import { isRollingUpdate, rolloutBounds } from './rollout-bounds.ts';

/** Whether `spec.replicas` changed since the ReplicaSets were sized. */
export function isScalingEvent(state: DeploymentState): boolean {
  return allSets(state).some((replicaSet) => {
    const desired = specSize(replicaSet) > 0 ? desiredReplicas(replicaSet) : undefined;
    return desired !== undefined && desired !== specReplicasOf(state.deployment);
  });
}

/**
 * The sizes after `kubectl scale`. A single active ReplicaSet gets all replicas. During a rollout, each ReplicaSet is
 * scaled proportionally, so that the risk stays the same. The largest one gets the rounding remainder.
 */
export function proportionalSizes(state: DeploymentState, stable: Stored<ReplicaSet> | undefined): Sizing {
  const wanted = specReplicasOf(state.deployment);
  const kept: Sizing = { current: specSize(state.current), old: new Map() };
  const only = onlyActiveSet(state, stable);
  if (only !== undefined) return sized(state, kept, new Map([[only.metadata.name, wanted]]));
  if (isSaturated(state) || !isRollingUpdate(state.deployment)) {
    // Nothing evaluates the new revision here, so it must not displace the target of a rollback.
    const spared = hasAutoRollback(state.deployment) && isRollingUpdate(state.deployment) ? stable : undefined;
    const sizes = activeSets(state.old).map((set) => [set.metadata.name, set === spared ? specSize(set) : 0] as const);
    return { ...kept, old: new Map(sizes) };
  }
  return sized(state, kept, shares(state));
}

function shares(state: DeploymentState): ReadonlyMap<string, number> {
  const wanted = specReplicasOf(state.deployment);
  const sets = activeSets(allSets(state));
  const allowed = wanted > 0 ? wanted + rolloutBounds(state.deployment).maxSurge : 0;
  const toAdd = allowed - total(sets, specSize);
  const order = [...sets].sort(
    (left, right) =>
      specSize(right) - specSize(left) || (toAdd > 0 ? compareAge(right, left) : compareAge(left, right)),
  );
  let added = 0;
  const sizes = new Map<string, number>();
  for (const replicaSet of order) {
    const left = toAdd - added;
    const fraction = fractionOf(replicaSet, state);
    const share = toAdd > 0 ? Math.min(fraction, left) : Math.max(fraction, left);
    const change = toAdd === 0 || left === 0 ? 0 : share;
    sizes.set(replicaSet.metadata.name, specSize(replicaSet) + change);
    added += change;
  }
  const largest = order[0]?.metadata.name;
  if (largest !== undefined) sizes.set(largest, Math.max(0, (sizes.get(largest) ?? 0) + toAdd - added));
  return sizes;
}

function fractionOf(replicaSet: Stored<ReplicaSet>, { deployment }: DeploymentState): number {
  const size = specSize(replicaSet);
  const wanted = specReplicasOf(deployment);
  if (wanted === 0) return -size;
  const maxNow = wanted + rolloutBounds(deployment).maxSurge;
  const maxBefore = maxReplicas(replicaSet) ?? deployment.status?.replicas ?? 0;
  return maxBefore === 0 ? 0 : Math.round((size * maxNow) / maxBefore) - size;
}

function activeSets(replicaSets: readonly Stored<ReplicaSet>[]): readonly Stored<ReplicaSet>[] {
  return replicaSets.filter((replicaSet) => specSize(replicaSet) > 0);
}

/** The only ReplicaSet with replicas or, if none has any, the one that would get them. */
function onlyActiveSet(state: DeploymentState, stable: Stored<ReplicaSet> | undefined): Stored<ReplicaSet> | undefined {
  const sets = activeSets(allSets(state));
  if (sets.length === 0) return state.current ?? stable ?? state.old.at(-1);
  return sets.length === 1 ? sets[0] : undefined;
}

/** The rollout is complete except for the deletion of old pods. */
function isSaturated({ current, deployment }: DeploymentState): boolean {
  const wanted = specReplicasOf(deployment);
  return (
    current !== undefined &&
    desiredReplicas(current) === wanted &&
    specSize(current) === wanted &&
    current.status?.availableReplicas === wanted
  );
}

function sized(state: DeploymentState, kept: Sizing, sizes: ReadonlyMap<string, number>): Sizing {
  const name = state.current?.metadata.name ?? '';
  return {
    current: sizes.get(name) ?? kept.current,
    old: new Map([...sizes].filter(([other]) => other !== name)),
  };
}
