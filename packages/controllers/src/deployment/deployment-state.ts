import {
  type Deployment,
  type ReplicaSet,
  resources,
  rolesOfRevisions,
  type ServingRevisions,
  type Stored,
} from '@berth/api';
import { type Claims, claimDependents } from '../claim.ts';
import type { View, Write } from '../controller.ts';
import { compareAge } from '../object-key.ts';
import { replicaLimits } from '../replica-health.ts';

/** A Deployment and its ReplicaSets. */
export interface DeploymentState {
  readonly deployment: Stored<Deployment>;
  /** The ReplicaSet with the Deployment's current template. Undefined until it is created. */
  readonly current: Stored<ReplicaSet> | undefined;
  /** All others, oldest first. */
  readonly old: readonly Stored<ReplicaSet>[];
}

export interface ClaimedDeploymentState extends DeploymentState {
  readonly claims: readonly Write[];
  readonly serving: ServingRevisions<Stored<ReplicaSet>>;
}

export function readDeploymentState(view: View, deployment: Stored<Deployment>): ClaimedDeploymentState {
  const { owned, writes }: Claims<Stored<ReplicaSet>> = claimDependents(
    view,
    deployment,
    resources.replicaSets,
    deployment.spec.selector,
  );
  const byAge = [...owned].sort(compareAge);
  const serving = rolesOfRevisions(deployment, byAge);
  const { current } = serving;
  return { deployment, current, old: byAge.filter((replicaSet) => replicaSet !== current), claims: writes, serving };
}

/**
 * After an automatic rollback, the failed template stays in the Deployment, so that applying it again does not restart
 * the rollout. Its ReplicaSet is treated as old, and the stable one, or its restart, as current.
 */
export function targetOf(state: ClaimedDeploymentState): DeploymentState {
  const { candidate, rejected, stable } = state.serving;
  if (rejected === undefined) return state;
  const current = candidate ?? stable;
  return { deployment: state.deployment, current, old: allSets(state).filter((set) => set !== current) };
}

export function allSets({ current, old }: DeploymentState): readonly Stored<ReplicaSet>[] {
  return current === undefined ? old : [...old, current];
}

export function specReplicasOf(deployment: Stored<Deployment>): number {
  return deployment.spec.replicas ?? 1;
}

/**
 * How long a replica must be ready to count as available. With automatic rollback this includes the monitoring period,
 * during which the old replicas are kept.
 */
export function readySeconds(deployment: Stored<Deployment>): number {
  return replicaLimits(deployment).minReadySeconds;
}

export function specSize(replicaSet: Stored<ReplicaSet> | undefined): number {
  return replicaSet?.spec.replicas ?? 0;
}

/**
 * The ReplicaSet controller has observed the latest spec, so the status includes all pods created for an earlier size.
 */
export function isObserved({ metadata, status }: Stored<ReplicaSet>): boolean {
  return (status?.observedGeneration ?? 0) >= (metadata.generation ?? 0);
}

/** The replicas that will stay available. Pods beyond the desired size are about to be deleted. */
export function guaranteedAvailable(replicaSet: Stored<ReplicaSet> | undefined): number {
  return Math.min(replicaSet?.status?.availableReplicas ?? 0, specSize(replicaSet));
}

/** The maximum number of pods that can exist: the desired size, or more if a scale-down is not finished. */
export function possibleSize(replicaSet: Stored<ReplicaSet> | undefined): number {
  return Math.max(specSize(replicaSet), replicaSet?.status?.replicas ?? 0);
}

export function total(
  replicaSets: readonly Stored<ReplicaSet>[],
  measure: (replicaSet: Stored<ReplicaSet>) => number,
): number {
  return replicaSets.reduce((sum, replicaSet) => sum + measure(replicaSet), 0);
}
