import type {
  DeploymentSpec,
  PodTemplateSpec,
  RevisionedWorkload,
  ServingRevisions,
  WorkloadRevision,
} from '@berth/api';
import type { AnyObject, Write } from '../controller.ts';
import type { RolloutSample } from './rollout-verdict.ts';

export type Revision = AnyObject & WorkloadRevision;

/** A Deployment, StatefulSet or DaemonSet with its revisions, as the rules that all three share see it. */
export interface Rollout<R extends Revision = Revision> {
  readonly workload: AnyObject &
    RevisionedWorkload & { readonly spec: Pick<DeploymentSpec, 'replicas' | 'minReadySeconds'> };
  readonly revisions: readonly R[];
  readonly serving: ServingRevisions<R>;
  /** The revision that must have the highest number. */
  readonly newest: R | undefined;
  /** Only a Deployment is woken for a new revision, or paused. It also counts as paused while it is scaled. */
  readonly suspension?: 'waking' | 'paused' | undefined;
  /** Whether an old pod would stop before the first new one is created. */
  readonly stopsFirst: boolean;
  /** Whether the revision has pods that have passed their dependencies, or replaces such pods. */
  hasStarted(revision: R): boolean;
  /** The new and the old replicas. Undefined if there is nothing to compare. */
  sample(): Omit<RolloutSample, 'limits'> | undefined;
  /** Stores a revision with this template and without pods. */
  creationWrites(template: PodTemplateSpec): readonly Write[];
  renumbered(revision: R, number: bigint): R;
}
