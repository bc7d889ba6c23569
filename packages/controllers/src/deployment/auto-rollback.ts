import {
  canaryStateOf,
  monitorSeconds,
  provenAnnotation,
  type ReplicaSet,
  resources,
  rolledBackAnnotation,
  type Stored,
} from '@berth/api';
import type { Write } from '../controller.ts';
import { revisionOf } from '../deployment-revision.ts';
import { isDeleting } from '../ownership.ts';
import { isProven, type Rollback, rollbackEvent, rollbackOf } from '../rollout/rollback-annotations.ts';
import type { Failure } from '../rollout/rollout-verdict.ts';
import { currentAnnotations, highestRevision, withRevision } from './deployment-annotations.ts';
import { type DeploymentState, guaranteedAvailable, specSize } from './deployment-state.ts';
import type { Sizing } from './rolling-update.ts';

/** The revision that the pods should run. */
export interface RolloutTarget {
  /** The state with the rollback target as the current ReplicaSet. Without a rollback, this is the unchanged state. */
  readonly state: DeploymentState;
  /** Set if the revision in the Deployment's spec was rolled back. */
  readonly rollback: Rollback | undefined;
}

/**
 * After an automatic rollback, the failed template stays in the Deployment, so that applying it again does not restart
 * the rollout. Its ReplicaSet is treated as old, and the last good one as current. This lasts until the template
 * changes or the annotation is removed.
 */
export function rolloutTargetOf(state: DeploymentState): RolloutTarget {
  const { current, deployment, old } = state;
  const rollback = rollbackOf(current);
  const good = rollback === undefined ? undefined : lastGood(state);
  if (current === undefined || rollback === undefined || good === undefined) return { state, rollback: undefined };
  if (monitorSeconds(deployment.metadata) === undefined) return { state, rollback: undefined };
  return {
    state: { deployment, current: good, old: [...old.filter((set) => set !== good), current] },
    rollback,
  };
}

/**
 * The newest revision that was rolled out completely or, if there is none, the one with the most available replicas.
 * A canary returns to the revision that was stable when it began.
 */
export function lastGood({ current, old }: DeploymentState): Stored<ReplicaSet> | undefined {
  const candidates = old.filter((set) => !isDeleting(set));
  const canary = canaryStateOf(current);
  const stable = candidates.find(({ metadata }) => metadata.name === canary?.stable);
  if (stable !== undefined) return stable;
  const proven = candidates.filter(isProven).toSorted((left, right) => (revisionOf(left) < revisionOf(right) ? 1 : -1));
  const serving = candidates
    .filter((set) => guaranteedAvailable(set) > 0)
    .toSorted((left, right) => guaranteedAvailable(right) - guaranteedAvailable(left));
  return proven[0] ?? serving[0];
}

/**
 * Converts sizes that were calculated for the rollout target to the Deployment's actual current and old ReplicaSets.
 */
export function sizesOf(own: DeploymentState, { state, rollback }: RolloutTarget, sizing: Sizing): Sizing {
  const { current } = own;
  if (rollback === undefined || current === undefined || state.current === undefined) return sizing;
  const { [current.metadata.name]: failedSize = specSize(current), ...others } = Object.fromEntries(sizing.old);
  return {
    current: failedSize,
    old: new Map([...Object.entries(others), [state.current.metadata.name, sizing.current]]),
  };
}

/**
 * `kubectl rollout undo` selects the second highest revision. After several failed rollouts in a row, that would be a
 * failed one. So the last good revision is renumbered, and then the current one above it.
 */
export function renumberingWrites(state: DeploymentState): readonly Write[] {
  const { current, deployment, old } = state;
  const good = lastGood(state);
  if (current === undefined || good === undefined) return [];
  const highest = highestRevision(old);
  if (revisionOf(good) < highest) return [annotated(good, withRevision(good.metadata.annotations, highest + 1n))];
  if (revisionOf(current) > highest) return [];
  return [annotated(current, currentAnnotations(current.metadata.annotations, deployment.metadata, highest + 1n))];
}

/** Marks the current revision as rolled back. The next reconciliation starts to restore the last good revision. */
export function rollbackWrites(state: DeploymentState, failure: Failure): readonly Write[] {
  const { current, deployment } = state;
  const good = lastGood(state);
  if (current === undefined || good === undefined) return [];
  const event = rollbackEvent(deployment, failure, { failed: revisionOf(current), good: revisionOf(good) });
  return [{ ...annotated(current, { ...current.metadata.annotations, [rolledBackAnnotation]: event.message }), event }];
}

/**
 * Marks a completed rollout as proven. Clears the rollback mark of revisions that are no longer current, so that they
 * can be tried again.
 */
export function markWrites({ current, deployment, old }: DeploymentState, isComplete: boolean): readonly Write[] {
  const isMonitored = monitorSeconds(deployment.metadata) !== undefined;
  const cleared = [...old, ...(isMonitored || current === undefined ? [] : [current])].flatMap((set) => {
    const { [rolledBackAnnotation]: rollback, ...annotations } = set.metadata.annotations ?? {};
    return rollback === undefined ? [] : [annotated(set, annotations)];
  });
  if (!isMonitored || !isComplete || current === undefined || isProven(current)) return cleared;
  // Without replicas, nothing has shown that the revision works.
  return specSize(current) === 0 ? cleared : [...cleared, provenWrite(current)];
}

export function provenWrite(set: Stored<ReplicaSet>): Write {
  return annotated(set, { ...set.metadata.annotations, [provenAnnotation]: 'true' });
}

function annotated(
  set: Stored<ReplicaSet>,
  annotations: Readonly<Record<string, string>>,
): Extract<Write, { kind: 'update' }> {
  const object: Stored<ReplicaSet> = { ...set, metadata: { ...set.metadata, annotations } };
  return { kind: 'update', resource: resources.replicaSets.resource, object };
}
