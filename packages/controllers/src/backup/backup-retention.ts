import { formatTime } from '@berth/api';
import type { BackupRetention } from '@berth/api/backup';

export interface RetainedCopy {
  /** The key of the claim or the host path. A claim that was created again continues the series of its predecessor. */
  readonly claim: string;
  readonly bytes: number;
  /** Undefined for a copy of an older agent. */
  readonly isConsistent: boolean | undefined;
  readonly hasFailedVerification: boolean;
  /** A path inside it was omitted. */
  readonly lacksPart?: boolean;
}

const dayMs = 86_400_000;
const periods: Readonly<Record<keyof BackupRetention, (timeMs: number, index: number) => unknown>> = {
  last: (_timeMs, index) => index,
  daily: (timeMs) => Math.floor(timeMs / dayMs),
  // Weeks begin on Monday. The epoch was a Thursday.
  weekly: (timeMs) => Math.floor((timeMs / dayMs + 3) / 7),
  monthly: (timeMs) => formatTime(timeMs).slice(0, 7),
};

/**
 * The backups of one schedule that the retention no longer selects. It is applied once to all backups and once to the
 * complete ones, so that partial backups never displace a complete one.
 */
export function expiredBackups<T extends { readonly isComplete: boolean; readonly timeMs: number }>(
  entries: readonly T[],
  keep: BackupRetention,
): readonly T[] {
  const newestFirst = entries.toReversed().toSorted((a, b) => b.timeMs - a.timeMs);
  const kept = [newestFirst, newestFirst.filter(({ isComplete }) => isComplete)].flatMap((series) =>
    Object.entries(periods).flatMap(([name, periodOf]) =>
      [...Map.groupBy(series, ({ timeMs }, index) => periodOf(timeMs, index)).values()]
        .slice(0, keep[name as keyof BackupRetention] ?? 0)
        .map(([newest]) => newest),
    ),
  );
  return entries.filter((entry) => !kept.includes(entry));
}

/** What makes a copy good, the most important first. */
const qualities: readonly ((copy: RetainedCopy) => boolean)[] = [
  () => true,
  ({ bytes }) => bytes > 0,
  ({ hasFailedVerification }) => !hasFailedVerification,
  ({ lacksPart }) => lacksPart !== true,
  ({ isConsistent }) => isConsistent !== false,
  ({ isConsistent }) => isConsistent === true,
];

/**
 * The backups that stay whatever the retention says. For each claim, these have its newest copy, and the newest that
 * also has each further quality. A quality that no remaining copy has is skipped.
 */
export function lastGoodBackups<T extends { readonly timeMs: number; readonly copies: readonly RetainedCopy[] }>(
  entries: readonly T[],
  exists: (claim: string) => boolean,
): ReadonlySet<T> {
  const all = entries
    .toSorted((a, b) => a.timeMs - b.timeMs)
    .flatMap((entry) => entry.copies.filter(({ claim }) => exists(claim)).map((copy) => ({ ...copy, entry })));
  const kept = new Set<T>();
  for (let copies of Map.groupBy(all, ({ claim }) => claim).values())
    for (const hasQuality of qualities) {
      const newest = copies.findLast(hasQuality);
      if (newest === undefined) continue;
      kept.add(newest.entry);
      copies = copies.filter(hasQuality);
    }
  return kept;
}
