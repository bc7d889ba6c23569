// Which earlier data a node keeps: by its age, and in which order it gives way when space is short.
import { reserveBytes } from '@berth/api';
import { type Base, coverageOf, type History, openHistory, type PartRecord } from './part-record.ts';

const dayMs = 86_400_000;
const snapshotsKeptMs = dayMs;
const logKeptMs = 7 * dayMs;
/** Without reflinks, each base is a full copy, so only this many stay beside those that the last day needs. */
const copiedBasesKept = 2;
/** The snapshots of releases are thinned below twice the reserve, and the archive gives way before them. */
const reserveFactor = 2.25;

interface BaseAges {
  readonly keptMs: number;
  readonly denseMs: number;
}

export interface RetentionFacts {
  readonly nowMs: number;
  /** Whether the bases are clones. */
  readonly isCloned: boolean;
}

/** A base serves the moments until the next one. For moments older than `denseMs`, one of each day suffices. */
function keptBases(history: History, nowMs: number, { denseMs, keptMs }: BaseAges): readonly Base[] {
  const dayOf = ({ endMs }: Base): number => Math.floor(endMs / dayMs);
  return coverageOf(history)
    .filter(({ base, batches, untilMs }, at, all) => {
      const [before, after] = [all[at - 1], all[at + 1]].map((each) =>
        each?.batches.at(-1) === batches.at(-1) ? each?.base : undefined,
      );
      const servesUntilMs = after?.endMs ?? untilMs;
      const isSpare = before !== undefined && dayOf(before) === dayOf(base) && nowMs - servesUntilMs >= denseMs;
      return nowMs - servesUntilMs < keptMs && !isSpare;
    })
    .map(({ base }) => base);
}

/** The directories that are too old, or that nothing can use. */
export function expiredDirectories({ histories, snapshots }: PartRecord, facts: RetentionFacts): readonly string[] {
  const { isCloned, nowMs } = facts;
  const basesFor = (ages: BaseAges): readonly Base[] => histories.flatMap((each) => keptBases(each, nowMs, ages));
  const ofWeek = basesFor({ keptMs: logKeptMs, denseMs: dayMs });
  const kept = isCloned ? ofWeek : [...basesFor({ keptMs: dayMs, denseMs: 0 }), ...ofWeek.slice(-copiedBasesKept)];
  const ofHistories = histories.flatMap((history) => {
    const needed = coverageOf(history).flatMap(({ base, batches }) => (kept.includes(base) ? batches : []));
    const uploads = Object.values(history.uploads);
    // A backup that is being uploaded needs the log since its capture.
    const batches = history.batches.filter((batch) => {
      const isAwaited = uploads.some(({ toLsn }) => toLsn < batch.toLsn);
      return !needed.includes(batch) && nowMs - batch.untilMs > (isAwaited ? logKeptMs : dayMs);
    });
    return [...history.bases.filter((base) => !kept.includes(base)), ...batches];
  });
  const old = snapshots.filter(({ untilMs }) => nowMs - untilMs > snapshotsKeptMs);
  return [...ofHistories, ...old].map(({ directory }) => directory);
}

export interface Removable {
  readonly directory: string;
  /** `older` data goes first, the oldest of it before all. `current` is the log that is being written. */
  readonly rank: 'older' | 'newest' | 'current';
  readonly timeMs: number;
}

const ranks = { older: 0, newest: 1, current: 2 } as const;

export function removableIn(record: PartRecord): readonly Removable[] {
  const open = openHistory(record);
  const newest = open && coverageOf(open).at(-1);
  const toLsn = Math.min(...Object.values(open?.uploads ?? {}).map((each) => each.toLsn));
  const awaited = open?.batches.filter((batch) => batch.toLsn > toLsn) ?? [];
  const last = [newest?.base, ...(newest?.batches ?? []), ...awaited, record.snapshots.at(-1)];
  const items = [
    ...record.histories.flatMap(({ bases }) => bases.map((item) => ({ item, timeMs: item.startMs }))),
    ...[...record.histories.flatMap(({ batches }) => batches), ...record.snapshots].map((item) => ({
      item,
      timeMs: item.untilMs,
    })),
  ];
  return items.map(({ item, timeMs }) => {
    const rank = item === open?.batches.at(-1) ? 'current' : last.includes(item) ? 'newest' : 'older';
    return { directory: item.directory, rank, timeMs };
  });
}

export function byRemovalOrder(one: Removable, other: Removable): number {
  return ranks[one.rank] - ranks[other.rank] || one.timeMs - other.timeMs;
}

/** The space that the part's own writes can take because of its clones, also while no agent runs. */
export function sharedBytes(record: PartRecord): number {
  const base = record.histories.flatMap(({ bases }) => bases).at(-1);
  return Math.max(base?.bytes ?? 0, record.snapshots.at(-1)?.changingBytes ?? 0);
}

/**
 * How much more the archive may take. It is negative if the archive has to give space back. Without reflinks, the size of
 * a base stays free too, because a backup or a rehearsal needs it for its own copy.
 */
export function spareBytes(
  disk: { readonly freeBytes: number; readonly totalBytes: number },
  records: readonly PartRecord[],
): number {
  return (
    disk.freeBytes - reserveFactor * reserveBytes(disk) - records.reduce((sum, each) => sum + sharedBytes(each), 0)
  );
}
