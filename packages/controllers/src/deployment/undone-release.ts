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

/** Which revision the pods are to be of. */
export interface Course {
  /** As if the template were that of the revision that is returned to. The family itself when nothing was undone. */
  readonly family: Family;
  /** The release that the Deployment asks for was given up. */
  readonly undone: Undone | undefined;
}

/**
 * A release that was undone stays in the Deployment, so that nobody who applies it again by habit starts it anew: its ReplicaSet counts as an old one, and the
 * last good one as the present. Another template, or the annotation taken away, ends that.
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

/** Rolled out to its end at some time, or else the one that serves most. */
export function lastGood({ old }: Family): Stored<ReplicaSet> | undefined {
  const living = old.filter((set) => !isDeleting(set));
  const proven = living.filter(isProven).toSorted((left, right) => (revisionOf(left) < revisionOf(right) ? 1 : -1));
  const serving = living
    .filter((set) => surelyAvailable(set) > 0)
    .toSorted((left, right) => surelyAvailable(right) - surelyAvailable(left));
  return proven[0] ?? serving[0];
}

/** Sizes that were found for the course, told of the Deployment's own family. */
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
 * `kubectl rollout undo` goes to the second highest revision. After several failed releases in a row that would be a failed one, so the last good
 * revision is numbered anew, and then the current one above it.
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

/** The release is given up; the next look at the Deployment leads its pods back. */
export function undoWrites(family: Family, failure: Failure): readonly Write[] {
  const { current, deployment } = family;
  const good = lastGood(family);
  if (current === undefined || good === undefined) return [];
  const event = undoneEvent(deployment, failure, { failed: revisionOf(current), good: revisionOf(good) });
  return [{ ...annotated(current, { ...current.metadata.annotations, [undoneAnnotation]: event.message }), event }];
}

/** Notes that a release came to its end, and forgets about those that failed once another one is wanted: they may be tried again. */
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
