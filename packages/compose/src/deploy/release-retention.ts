import type { ReleaseSummary } from './release-records.ts';

/** Beyond this number, the oldest releases of a stack are deleted. */
const releasesMax = 10;
/** So many of the kept releases are reserved for the last ones that served. */
const reservedReleases = 5;

/** The releases that are no longer kept. `releases` has the oldest first. */
export function expiredReleases<T extends Pick<ReleaseSummary, 'result'>>(releases: readonly T[]): readonly T[] {
  const served = releases.filter(({ result }) => result === 'served').slice(-reservedReleases);
  return releases.filter((each) => !served.includes(each)).slice(0, served.length - releasesMax);
}
