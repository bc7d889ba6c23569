import type { ReleaseSummary } from './release-records.ts';

type Summary = Pick<ReleaseSummary, 'hasAutomaticSnapshots' | 'result' | 'snapshots'>;

/** The snapshots that were taken before `release`, while `served` was the last release that had served. */
export interface SnapshotSet<T> {
  readonly release: T;
  readonly served: T;
}

/** Older sets are deleted, because each can be a full copy of the volumes. */
const snapshotSetsMax = 3;

/**
 * The sets that are kept, oldest first, as are `releases`. A repeated attempt starts from data that the first one may
 * have damaged, so only the newest such set stays, and it never displaces that of its first attempt. Automatic sets
 * displace none that a user has asked for.
 */
export function snapshotSets<T extends Summary>(releases: readonly T[]): readonly SnapshotSet<T>[] {
  const all = releases.flatMap((release, at) => {
    const served = releases.slice(0, at).findLast(({ result }) => result === 'served');
    return release.snapshots && served ? [{ release, served }] : [];
  });
  const kept = [...Map.groupBy(all, ({ release }) => release.hasAutomaticSnapshots).values()].flatMap((own) =>
    own.filter((set, at) => set === own.at(-1) || set.served !== own[at - 1]?.served).slice(-snapshotSetsMax),
  );
  return all.filter((set) => kept.includes(set));
}
