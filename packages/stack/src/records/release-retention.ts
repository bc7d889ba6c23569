import type { ReleaseSummary } from './release-records.ts';
import { snapshotSets } from './release-snapshots.ts';

/** Beyond this number, the oldest releases of a stack are deleted, except those that snapshots need. */
const releasesMax = 10;
/** So many of the kept releases are reserved for the last ones that served. */
const reservedReleases = 5;

/** The releases that are no longer kept. `releases` has the oldest first. */
export function expiredReleases<T extends Pick<ReleaseSummary, 'result' | 'snapshots'>>(
  releases: readonly T[],
): readonly T[] {
  const served = releases.filter(({ result }) => result === 'served').slice(-reservedReleases);
  const kept = new Set([...served, ...snapshotSets(releases).flatMap((set) => [set.release, set.served])]);
  const others = releases.filter((each) => !kept.has(each));
  // The newest of the others stays in any case.
  return others.slice(0, -Math.max(1, releasesMax - kept.size));
}
