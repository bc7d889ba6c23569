import { type Deployment, type PodTemplateSpec, type ReplicaSet, resources, type Stored } from '@berth/api';
import { type Claims, claimDependents } from '../claim.ts';
import type { View, Write } from '../controller.ts';
import { templateHashLabel } from '../deployment-revision.ts';
import { compareAge } from '../object-key.ts';
import { replicaLimits } from '../replica-health.ts';
import { sameValue } from '../semantic-equality.ts';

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
}

export function readDeploymentState(view: View, deployment: Stored<Deployment>): ClaimedDeploymentState {
  const { owned, writes }: Claims<Stored<ReplicaSet>> = claimDependents(
    view,
    deployment,
    resources.replicaSets,
    deployment.spec.selector,
  );
  const byAge = [...owned].sort(compareAge);
  const current = byAge.find(({ spec }) => sameTemplate(spec.template, deployment.spec.template));
  return { deployment, current, old: byAge.filter((replicaSet) => replicaSet !== current), claims: writes };
}

export function allSets({ current, old }: DeploymentState): readonly Stored<ReplicaSet>[] {
  return current === undefined ? old : [...old, current];
}

/** Equal but for the hash label, which the Deployment's own template does not carry. */
function sameTemplate(left: PodTemplateSpec | undefined, right: PodTemplateSpec | undefined): boolean {
  return sameValue(comparable(left), comparable(right));
}

function comparable(template: PodTemplateSpec | undefined): unknown {
  const { labels, annotations, creationTimestamp: _dropped, ...metadata } = template?.metadata ?? {};
  const { [templateHashLabel]: _hash, ...otherLabels } = labels ?? {};
  return { spec: template?.spec, metadata: { ...metadata, labels: otherLabels, annotations: annotations ?? {} } };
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
