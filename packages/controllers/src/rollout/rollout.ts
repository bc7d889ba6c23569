import type { DeploymentSpec, Pod, PodTemplateSpec, Stored } from '@berth/api';
import {
  hasAutoRollback,
  type RevisionedWorkload,
  type ServingRevisions,
  type WorkloadRevision,
} from '@berth/api/rollout';
import type { AnyObject, NewObject, Now, Plan, View, Write } from '../controller.ts';
import type { RolloutSample } from './rollout-verdict.ts';

export type Revision = AnyObject & WorkloadRevision;
type Workload = AnyObject &
  RevisionedWorkload & { readonly spec: Pick<DeploymentSpec, 'replicas' | 'minReadySeconds'> };
export type Pods = readonly Stored<Pod>[];

/** A Deployment, StatefulSet or DaemonSet with its revisions, at one moment, as the rules that all three share see it. */
export interface Rollout<R extends Revision = Revision> {
  readonly workload: Workload;
  readonly view: View;
  readonly now: Now;
  readonly revisions: readonly R[];
  readonly serving: ServingRevisions<R>;
  /** The revision that must have the highest number. */
  readonly newest: R | undefined;
  /** Only a Deployment is woken for a new revision, or paused. It also counts as paused while it is scaled. */
  readonly suspension?: 'waking' | 'paused' | undefined;
  /** How many old pods may stop before a new one is available. */
  readonly maxUnavailable: number;
  /** Whether the rollout would begin by stopping a pod that no new one has been created for, or by stopping all. */
  readonly stopsFirst: boolean;
  /** False at zero replicas, and while a partition keeps all old pods. */
  wantsReplica(): boolean;
  podsOf(revision: R): Pods;
  /** Whether the revision has pods that have passed their dependencies, or replaces such pods. */
  hasStarted(revision: R): boolean;
  /** What only this kind knows about the candidate. */
  evidence(): Pick<RolloutSample, 'isOverdue' | 'comparesZones' | 'reports' | 'stepTraffic'>;
  /** A pod as the revision would create it. */
  podOf(revision: R): NewObject;
  /** Stores a revision with this template and without pods. */
  creationWrites(template: PodTemplateSpec): readonly Write[];
  renumbered(revision: R, number: bigint): R;
}

/** Whether a failure of the template in the spec leads, or has led, to a rollback. */
export function canRollBack({ newest, serving: { current, stable }, workload }: Rollout): boolean {
  return hasAutoRollback(workload) && stable !== undefined && stable !== current && stable !== newest;
}

/** The pods of the candidate, and all others. */
export function replicasOf({ podsOf, revisions, serving }: Rollout): Pick<RolloutSample, 'fresh' | 'old'> {
  const fresh = serving.candidate === undefined ? [] : podsOf(serving.candidate);
  return { fresh, old: [...new Set(revisions.flatMap(podsOf)).difference(new Set(fresh))] };
}

/** The part of a plan that ends the shortest of these waits. */
export function requeueAfter(waits: readonly (number | undefined)[]): Pick<Plan, 'requeueAfterMs'> {
  const known = waits.filter((ms) => ms !== undefined);
  return known.length === 0 ? {} : { requeueAfterMs: Math.min(...known) };
}
