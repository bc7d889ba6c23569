import type { DaemonSet } from '../apps/v1/daemon-set.ts';
import type { Deployment } from '../apps/v1/deployment.ts';
import type { StatefulSet } from '../apps/v1/stateful-set.ts';

/** How far a workload has come with its present template. */
export interface RolloutState {
  /** `pending`: the controller has not seen the latest spec. `stalled`: the progress deadline has passed. */
  readonly phase: 'pending' | 'progressing' | 'stalled' | 'rolledBack' | 'complete';
  readonly wanted: number;
  /** The replicas of the present template. */
  readonly updated: number;
  /** These two include the replicas of earlier templates. */
  readonly available: number;
  readonly all: number;
  /** The condition that says why it has stalled or was rolled back. */
  readonly cause?: RolloutCondition;
}

interface RolloutCondition {
  readonly type: string;
  readonly status: string;
  readonly reason?: string;
  readonly message?: string;
  readonly lastTransitionTime?: string;
}

/** Judges a workload for the commands, the health model, plans and the dashboard. List items lack their `kind`. */
export function rolloutStateOf(kind: string, workload: DaemonSet | Deployment | StatefulSet): RolloutState {
  const counts = countsOf(kind, workload);
  const { metadata, status } = workload;
  if ((status?.observedGeneration ?? 0) < (metadata.generation ?? 0)) return { ...counts, phase: 'pending' };
  const conditions: readonly RolloutCondition[] = status?.conditions ?? [];
  const rollback = conditions.find((each) => each.type === 'RolledBack' && each.status === 'True');
  if (rollback !== undefined) return { ...counts, phase: 'rolledBack', cause: rollback };
  const { all, available, updated, wanted } = counts;
  // A StatefulSet counts a replica as available before its monitoring period is over.
  const isMonitored = kind === 'StatefulSet' && conditions.some(({ type }) => type === 'Waiting');
  const hasAll =
    kind === 'DaemonSet'
      ? updated >= wanted && available >= wanted
      : [all, available, updated].every((count) => count === wanted);
  if (hasAll && !isMonitored) return { ...counts, phase: 'complete' };
  const stall = conditions.find(({ reason, type }) => type === 'Progressing' && reason === 'ProgressDeadlineExceeded');
  return stall === undefined ? { ...counts, phase: 'progressing' } : { ...counts, phase: 'stalled', cause: stall };
}

function countsOf(kind: string, workload: DaemonSet | Deployment | StatefulSet): Omit<RolloutState, 'cause' | 'phase'> {
  if (kind === 'DaemonSet') {
    const { status } = workload as DaemonSet;
    return {
      wanted: status?.desiredNumberScheduled ?? 0,
      updated: status?.updatedNumberScheduled ?? 0,
      available: status?.numberAvailable ?? 0,
      all: status?.currentNumberScheduled ?? 0,
    };
  }
  const { spec, status } = workload as Deployment | StatefulSet;
  return {
    wanted: spec?.replicas ?? 1,
    updated: status?.updatedReplicas ?? 0,
    available: status?.availableReplicas ?? 0,
    all: status?.replicas ?? 0,
  };
}
