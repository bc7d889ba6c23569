import { type Deployment, type ReplicaSet, resources, type Stored } from '@berth/api';
import { revisionNumber, rolesOfRevisions, type ServingRevisions } from '@berth/api/rollout';
import { claimDependents } from '../claim.ts';
import type { View, Write } from '../controller.ts';
import { highestRevision } from '../deployment-revision.ts';
import { compareAge } from '../object-key.ts';
import type { Rollout } from '../rollout/rollout.ts';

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
  /**
   * After an automatic rollback, the failed template stays in the Deployment, so that applying it again does not restart
   * the rollout. Here its ReplicaSet is old, and the stable one, or its restart, is current.
   */
  readonly target: DeploymentState;
}

export interface DeploymentRollout extends Rollout<Stored<ReplicaSet>>, ClaimedDeploymentState {}

export function readDeploymentState(view: View, deployment: Stored<Deployment>): ClaimedDeploymentState {
  const { owned, writes } = claimDependents(view, deployment, resources.replicaSets, deployment.spec.selector);
  const byAge = [...owned].sort(compareAge);
  const serving = rolesOfRevisions(deployment, byAge);
  const own = withCurrent(deployment, byAge, serving.current);
  const target = serving.rejected ? withCurrent(deployment, allSets(own), serving.candidate ?? serving.stable) : own;
  return { ...own, claims: writes, serving, target };
}

function withCurrent(deployment: Stored<Deployment>, sets: DeploymentState['old'], current?: Stored<ReplicaSet>) {
  return { deployment, current, old: sets.filter((set) => set !== current) };
}

export function allSets({ current, old }: DeploymentState): readonly Stored<ReplicaSet>[] {
  return current === undefined ? old : [...old, current];
}

/** The number of the current ReplicaSet is above all old ones, so that a rollback makes an old one the newest again. */
export function currentRevision({ current, old }: DeploymentState): bigint {
  const [own, next] = [current ? revisionNumber(current) : 0n, highestRevision(old) + 1n];
  return own > next ? own : next;
}

export function specReplicasOf(deployment: Stored<Deployment>): number {
  return deployment.spec.replicas ?? 1;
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
