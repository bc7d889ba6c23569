import { monitorSeconds, type ReplicaSet, resources, type Stored } from '@berth/api';
import type { Write } from '../controller.ts';
import { isDeleting } from '../ownership.ts';
import {
  isProven,
  provenAnnotation,
  type Undone,
  undoneAnnotation,
  undoneEvent,
  undoneOf,
} from '../release/release-marks.ts';
import type { Failure } from '../release/release-verdict.ts';
import { currentAnnotations, highestRevision, revisionOf, withRevision } from './deployment-annotations.ts';
import { type Family, specSize, surelyAvailable } from './family.ts';
import type { Sizing } from './rolling-update.ts';

/** The revision that the pods should run. */
export interface Course {
  /** The state with the rollback target as the current ReplicaSet. Without a rollback, this is the unchanged state. */
  readonly family: Family;
  /** Set if the revision in the Deployment's spec was rolled back. */
  readonly undone: Undone | undefined;
}

/**
 * After an automatic rollback, the failed template stays in the Deployment, so that applying it again does not restart
 * the rollout. Its ReplicaSet is treated as old, and the last good one as current. This lasts until the template
 * changes or the annotation is removed.
 */
export function courseOf(family: Family): Course {
  const { current, deployment, old } = family;
  const undone = undoneOf(current);
  const good = undone === undefined ? undefined : lastGood(family);
  if (current === undefined || undone === undefined || good === undefined) return { family, undone: undefined };
  if (monitorSeconds(deployment.metadata) === undefined) return { family, undone: undefined };
  return {
    family: { deployment, current: good, old: [...old.filter((set) => set !== good), current] },
    undone,
  };
}

/**
 * The newest revision that was rolled out completely or, if there is none, the one with the most available replicas.
 */
export function lastGood({ old }: Family): Stored<ReplicaSet> | undefined {
  const living = old.filter((set) => !isDeleting(set));
  const proven = living.filter(isProven).toSorted((left, right) => (revisionOf(left) < revisionOf(right) ? 1 : -1));
  const serving = living
    .filter((set) => surelyAvailable(set) > 0)
    .toSorted((left, right) => surelyAvailable(right) - surelyAvailable(left));
  return proven[0] ?? serving[0];
}

/**
 * Converts sizes that were calculated for the rollout target to the Deployment's actual current and old ReplicaSets.
 */
export function sizesOf(own: Family, { family, undone }: Course, sizing: Sizing): Sizing {
  const { current } = own;
  if (undone === undefined || current === undefined || family.current === undefined) return sizing;
  const { [current.metadata.name]: undoneSize = specSize(current), ...others } = Object.fromEntries(sizing.old);
  return {
    current: undoneSize,
    old: new Map([...Object.entries(others), [family.current.metadata.name, sizing.current]]),
  };
}

/**
 * `kubectl rollout undo` selects the second highest revision. After several failed rollouts in a row, that would be a
 * failed one. So the last good revision is renumbered, and then the current one above it.
 */
export function renumberingWrites(family: Family): readonly Write[] {
  const { current, deployment, old } = family;
  const good = lastGood(family);
  if (current === undefined || good === undefined) return [];
  const highest = highestRevision(old);
  if (revisionOf(good) < highest) return [annotated(good, withRevision(good.metadata.annotations, highest + 1n))];
  if (revisionOf(current) > highest) return [];
  return [annotated(current, currentAnnotations(current.metadata.annotations, deployment.metadata, highest + 1n))];
}

/** Marks the current revision as rolled back. The next reconciliation starts to restore the last good revision. */
export function undoWrites(family: Family, failure: Failure): readonly Write[] {
  const { current, deployment } = family;
  const good = lastGood(family);
  if (current === undefined || good === undefined) return [];
  const event = undoneEvent(deployment, failure, { failed: revisionOf(current), good: revisionOf(good) });
  return [{ ...annotated(current, { ...current.metadata.annotations, [undoneAnnotation]: event.message }), event }];
}

/**
 * Marks a completed rollout as proven. Clears the rollback mark of revisions that are no longer current, so that they
 * can be tried again.
 */
export function markWrites({ current, deployment, old }: Family, isComplete: boolean): readonly Write[] {
  const isMonitored = monitorSeconds(deployment.metadata) !== undefined;
  const forgotten = [...old, ...(isMonitored || current === undefined ? [] : [current])].flatMap((set) => {
    const { [undoneAnnotation]: undone, ...annotations } = set.metadata.annotations ?? {};
    return undone === undefined ? [] : [annotated(set, annotations)];
  });
  if (!isMonitored || !isComplete || current === undefined || isProven(current)) return forgotten;
  return [...forgotten, provenWrite(current)];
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
