// What a node keeps of one claim or host directory. Every list has the oldest entry first.
import type { FileSnapshot, LogRange } from '@berth/api/archive';
import { type LogBase, type LogHistory, type LogPiece, piecesAfter } from '@berth/api/databases';

/** A directory beside the record. */
interface Kept {
  readonly directory: string;
}

/** The chunks of about an hour. They are uploaded and removed together. */
export interface Batch extends Kept, LogPiece {
  readonly sinceMs: number;
}

export interface Base extends Kept, LogBase {
  readonly startMs: number;
  readonly bytes: number;
}

export interface Snapshot extends Kept, FileSnapshot {
  /** The directory of the volume at that time. */
  readonly source: string;
  /** The size of the files that had changed shortly before. Their next change needs up to as much space. */
  readonly changingBytes: number;
}

/** The end of the log that has been read. */
export interface LogTip {
  readonly lsn: number;
  /** Every commit from before this time lies before `lsn`. */
  readonly untilMs: number;
  readonly commitMs: number;
  /** The last record, and a digest of its first bytes. */
  readonly record?: { readonly lsn: number; readonly digest: string };
}

/** What a target has without a hole. */
export interface Upload extends LogPiece {
  readonly targetId: string;
  /** A base that the node has stored there, because no backup belongs to this part of the log. */
  readonly base?: LogBase;
}

export interface History {
  readonly identity: LogHistory;
  readonly controlInode: number;
  /** The records before this position are older than the history, and no base needs them. */
  readonly firstLsn: number;
  readonly tip: LogTip;
  readonly batches: readonly Batch[];
  readonly bases: readonly Base[];
  /** By target, the last backup that belongs to this history. */
  readonly backups: Readonly<Record<string, LogBase>>;
  readonly uploads: Readonly<Record<string, Upload>>;
  readonly endedBecause?: string;
}

export interface PartRecord {
  readonly version: 1;
  readonly name: string;
  /** The role of the database server that was last seen on the data. */
  readonly database?: 'primary' | 'secondary';
  readonly histories: readonly History[];
  readonly snapshots: readonly Snapshot[];
}

export function openHistory({ histories }: PartRecord): History | undefined {
  return histories.find(({ endedBecause }) => endedBecause === undefined);
}

export function directoriesOf({ histories, snapshots }: PartRecord): readonly string[] {
  const all = [...histories.flatMap(({ bases, batches }) => [...bases, ...batches]), ...snapshots];
  return all.map(({ directory }) => directory);
}

export function withoutDirectories(record: PartRecord, removed: ReadonlySet<string>): PartRecord {
  const stays = ({ directory }: Kept): boolean => !removed.has(directory);
  const histories = record.histories
    .map((each) => ({ ...each, bases: each.bases.filter(stays), batches: each.batches.filter(stays) }))
    .filter(({ batches, bases, endedBecause }) => batches.length + bases.length > 0 || endedBecause === undefined);
  return { ...record, histories, snapshots: record.snapshots.filter(stays) };
}

/** A base with the log that follows it. */
export interface Coverage {
  readonly base: Base;
  readonly batches: readonly Batch[];
  readonly untilMs: number;
  /** It reaches the tip of its history. */
  readonly isCurrent: boolean;
}

/** One entry for each base that can be used. */
export function coverageOf({ bases, batches: all, tip }: History): readonly Coverage[] {
  return bases.flatMap((base) => {
    const batches = piecesAfter(base, all);
    const last = batches.at(-1);
    if (last === undefined) return [];
    const isCurrent = last.toLsn === tip.lsn;
    return { base, batches, isCurrent, untilMs: isCurrent ? tip.untilMs : last.untilMs };
  });
}

/** The newest base whose log reaches the tip. */
export function currentBase(history: History): Base | undefined {
  return coverageOf(history).findLast(({ isCurrent }) => isCurrent)?.base;
}

/** `liveUntilMs` includes the log of the open history that is still in memory. */
export function rangesOf({ histories }: PartRecord, liveUntilMs: number | undefined): readonly LogRange[] {
  return histories.flatMap((history) => {
    const { endedBecause } = history;
    const runs = Map.groupBy(coverageOf(history), ({ batches }) => batches.at(-1));
    return [...runs.values()].flatMap(([first]) => {
      const { base, isCurrent, untilMs: storedMs } = first as Coverage;
      const untilMs = (isCurrent && endedBecause === undefined ? liveUntilMs : undefined) ?? storedMs;
      const reason = isCurrent ? endedBecause : 'a part of the log was removed for lack of space';
      return untilMs < base.endMs ? [] : { sinceMs: base.endMs, untilMs, ...(reason && { endedBecause: reason }) };
    });
  });
}
