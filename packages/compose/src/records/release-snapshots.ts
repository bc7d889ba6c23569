import type { ReleaseSummary } from './release-records.ts';

type Summary = Pick<ReleaseSummary, 'result' | 'snapshots'>;

/** The snapshots that were taken before `release`, while `served` was the last release that had served. */
export interface SnapshotSet<T> {
  readonly release: T;
  readonly served: T;
}

/** Older sets are deleted, because each can be a full copy of the volumes. */
const snapshotSetsMax = 3;

/**
 * The sets that are kept, oldest first, as are `releases`. A repeated attempt starts from data that the first one may
 * have damaged, so only the newest such set stays, and it never displaces that of its first attempt.
 */
export function snapshotSets<T extends Summary>(releases: readonly T[]): readonly SnapshotSet<T>[] {
  const all = releases.flatMap((release, at) => {
    const served = releases.slice(0, at).findLast(({ result }) => result === 'served');
    return release.snapshots && served ? [{ release, served }] : [];
  });
  return all.filter((set, at) => set === all.at(-1) || set.served !== all[at - 1]?.served).slice(-snapshotSetsMax);
}
