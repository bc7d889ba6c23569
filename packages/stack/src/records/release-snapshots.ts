import type { ReleaseSummary } from './release-records.ts';

type Summary = Pick<ReleaseSummary, 'result' | 'snapshots'>;

/** The snapshots that were taken before `release`, while `served` was the last release that had served. */
export interface SnapshotSet<T> {
  readonly release: T;
  /** Data that was imported or found on the node precedes every release, so it belongs to the first one. */
  readonly served: T;
}

/** The sets that the records name, oldest first, as are `releases`. A release forgets those that were deleted. */
export function snapshotSets<T extends Summary>(releases: readonly T[]): readonly SnapshotSet<T>[] {
  const saved = releases.filter(({ snapshots }) => snapshots !== undefined);
  return saved.map((release) => {
    const earlier = releases.slice(0, releases.indexOf(release));
    return { release, served: earlier.findLast(({ result }) => result === 'served') ?? saved[0] ?? release };
  });
}
