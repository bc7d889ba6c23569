// Which snapshots of a stack's releases stay. A set has the snapshots that one release has taken.
import { parseTime } from '../text/time.ts';
import type { VolumeSnapshot } from './snapshot-objects.ts';

/** On the VolumeSnapshot of a release: its stack. */
export const snapshotOfLabel = 'berth.dev/snapshot-of';
/** The ID of its set, with which its name also ends. Snapshots of 0.6.0 and earlier lack the label. */
export const snapshotSetLabel = 'berth.dev/snapshot-set';

const keptMs = 7 * 86_400_000;
/** Beyond this number, the sets of a stack are thinned. */
const setsMax = 50;

export interface StoredSet {
  readonly id: string;
  readonly takenMs: number;
  readonly snapshots: readonly VolumeSnapshot[];
}

/** The sets among the snapshots of one stack, oldest first. */
export function storedSets(snapshots: readonly VolumeSnapshot[]): readonly StoredSet[] {
  const present = snapshots.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
  return [...Map.groupBy(present, ({ metadata }) => metadata.name?.split('-').at(-1) ?? '')]
    .map(([id, own]) => {
      const takenMs = Math.max(...own.map(({ metadata }) => parseTime(metadata.creationTimestamp ?? '') ?? 0));
      return { id, takenMs, snapshots: own };
    })
    .toSorted((one, other) => one.takenMs - other.takenMs);
}

/**
 * The set whose loss leaves the smallest gap. Without a set, a rollback returns to the one before it and loses the writes
 * between the two. That gap counts in proportion to the set's age, because recent damage is the likeliest to be undone.
 * So the first set of a series of quick deploys outlasts the others. Undefined if there are no sets.
 */
export function leastUsefulSet(sets: readonly StoredSet[], nowMs: number): StoredSet | undefined {
  const gaps = sets.map(
    ({ takenMs }, at) => (takenMs - (sets[at - 1]?.takenMs ?? nowMs - keptMs)) / Math.max(1_000, nowMs - takenMs),
  );
  return sets[gaps.indexOf(Math.min(...gaps))];
}

/** An upgrade deletes nothing: the sets of earlier releases of Berth begin to expire with the next set. */
function canExpire(sets: readonly StoredSet[]): boolean {
  return sets.some(({ snapshots }) => snapshots.some(({ metadata }) => metadata.labels?.[snapshotSetLabel]));
}

/** The sets that are too old or too many. */
export function expiredSets(sets: readonly StoredSet[], nowMs: number): readonly StoredSet[] {
  const kept = new Set(sets.filter(({ takenMs }) => !canExpire(sets) || nowMs - takenMs < keptMs));
  while (kept.size > setsMax) kept.delete(leastUsefulSet([...kept], nowMs) as StoredSet);
  return sets.filter((set) => !kept.has(set));
}

/** When the next set becomes too old. */
export function nextExpiryMs(sets: readonly StoredSet[]): number {
  return canExpire(sets) ? Math.min(...sets.map(({ takenMs }) => takenMs + keptMs)) : Number.POSITIVE_INFINITY;
}
