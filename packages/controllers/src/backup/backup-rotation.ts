import type { BackupRetention } from '@berth/api/backup';
import { expiredBackups } from './backup-retention.ts';

/** Schedules may exceed the limit of their namespace by this many backups, for new ones and those that must stay. */
export const rotationMargin = 10;

interface NamespaceBackups {
  readonly backupsMax: number;
  /** How many backups no active schedule removes. */
  readonly fixed: number;
  /** How many each of the other active schedules has. */
  readonly otherSeries: readonly number[];
}

/** What the others leave to a schedule. It grows towards an equal share, and the others give way at their next times. */
export function seriesLengthMax({ backupsMax, fixed, otherSeries }: NamespaceBackups): number {
  const left = otherSeries.reduce((rest, length) => rest - length, backupsMax - fixed);
  const share = Math.floor((backupsMax - fixed) / (otherSeries.length + 1));
  return Math.max(left, Math.min(share, left + rotationMargin / 2));
}

/**
 * The order in which a schedule at its limit removes backups: partial ones, those that stand for no day, week or month,
 * and then the others. `entries` and each group are oldest first. The newest, and the newest complete one, stay.
 */
export function rotationOrder<T extends { readonly isComplete: boolean; readonly timeMs: number }>(
  entries: readonly T[],
  keep: BackupRetention,
): readonly T[] {
  const removable = expiredBackups(entries, { last: 1 });
  const partial = removable.filter(({ isComplete }) => !isComplete);
  return [...new Set([...partial, ...expiredBackups(entries, { ...keep, last: 1 }), ...removable])];
}
