import { parseTime } from '@berth/api/basics';
import type { ReleaseSummary } from './release-records.ts';

/** The release that served at a moment. Undefined if its record may have expired. `releases` has the oldest first. */
export function releaseAt<T extends Pick<ReleaseSummary, 'number' | 'result' | 'time'>>(
  releases: readonly T[],
  atMs: number,
): T | undefined {
  const count = releases.findLastIndex(({ time = '' }) => (parseTime(time) ?? 0) <= atMs) + 1;
  const index = releases.slice(0, count).findLastIndex(({ result }) => result === 'served');
  const since = releases.slice(index, count + 1);
  const isComplete = since.every(({ number }, at) => number === (since[0]?.number ?? 0) + at);
  return isComplete ? releases[index] : undefined;
}
