// The log in a backup target. Each restic snapshot has one tag that says which batch or base it is.

import { isFields } from '../meta/json-annotation.ts';
import { recordedState } from '../text/recorded-state.ts';
import {
  isLogBase,
  isLogHistory,
  isLogPiece,
  type LogBase,
  type LogHistory,
  type LogPiece,
  piecesAfter,
  type SavedLogBase,
} from '../wal/log-histories.ts';

export interface LogOrigin {
  readonly history: LogHistory;
  readonly namespaceUid: string;
  /** The first revision of the cluster's epoch, which orders the histories of clusters that share a past. */
  readonly epoch: number;
}

/** A later snapshot of a batch has the files of the earlier ones too. */
export type StoredBatch = LogOrigin & LogPiece & { readonly snapshot: string };
export type StoredBase = LogOrigin & LogBase & { readonly snapshot: string; readonly bytes: number };

interface Tagged {
  readonly id: string;
  readonly tags: Readonly<Record<string, string>>;
}

const hourMs = 3_600_000;
/** A log that a later base can replace stays for this long, unless the backups end before. */
const storedLogKeptMs = 14 * 24 * hourMs;
/** The clocks of the leader and a node may differ by this much. */
const clockMarginMs = hourMs;

export function logTag(content: Omit<StoredBatch, 'snapshot'> | Omit<StoredBase, 'snapshot'>): string {
  // restic splits a tag at each comma.
  return `log=${encodeURIComponent(JSON.stringify(content))}`;
}

function isOrigin(value: unknown): value is LogOrigin {
  return (
    isFields(value) &&
    isLogHistory(value['history']) &&
    typeof value['namespaceUid'] === 'string' &&
    typeof value['epoch'] === 'number'
  );
}

function originsIn(snapshots: readonly Tagged[]): readonly (LogOrigin & { readonly snapshot: string })[] {
  return snapshots.flatMap(({ id, tags }) => {
    const origin = recordedState<LogOrigin>(new URLSearchParams(`log=${tags['log'] ?? ''}`).get('log') ?? '', isOrigin);
    return origin === undefined ? [] : { ...origin, snapshot: id };
  });
}

export function storedBatches(snapshots: readonly Tagged[]): readonly StoredBatch[] {
  return originsIn(snapshots).filter((each): each is StoredBatch => isLogPiece(each));
}

export function storedBases(snapshots: readonly Tagged[]): readonly StoredBase[] {
  return originsIn(snapshots).filter((each): each is StoredBase => isLogBase(each));
}

/** The last snapshot of each batch. */
function latestBatches(batches: readonly StoredBatch[]): readonly StoredBatch[] {
  const ordered = batches.toSorted((a, b) => a.toLsn - b.toLsn || a.untilMs - b.untilMs);
  return [...new Map(ordered.map((each) => [`${each.history.id} ${each.fromLsn}`, each])).values()];
}

export interface StoredLog {
  readonly batches: readonly StoredBatch[];
  readonly bases: readonly StoredBase[];
}

export interface RecoveryWish {
  /** The log of another namespace with the same name belongs to another team. */
  readonly namespaceUids: readonly string[];
  readonly untilMs?: number | undefined;
}

export interface StoredRecovery {
  /** Absent if the backup itself is the base. */
  readonly base?: StoredBase;
  readonly batches: readonly StoredBatch[];
}

/**
 * The way to the latest data that follows a backup. A rollback or a failover since the backup has begun another history,
 * which has a base of its own. Undefined if no log continues the backup.
 */
export function storedRecovery(saved: SavedLogBase, log: StoredLog, wish: RecoveryWish): StoredRecovery | undefined {
  const { namespaceUids, untilMs = Number.POSITIVE_INFINITY } = wish;
  const isSameDatabase = ({ history, namespaceUid }: LogOrigin): boolean =>
    namespaceUids.includes(namespaceUid) &&
    (['part', 'path', 'system'] as const).every((field) => history[field] === saved.history[field]);
  const batches = latestBatches(log.batches.filter(isSameDatabase));
  const later = log.bases.filter((base) => isSameDatabase(base) && base.endMs > saved.endMs);
  const ways = [saved, ...later]
    .filter(({ endMs }) => endMs <= untilMs)
    .flatMap((base) => {
      const own = batches.filter(({ history }) => history.id === base.history.id);
      const run = piecesAfter(base, own);
      const last = run.at(-1);
      return last === undefined ? [] : { base, run, last, reachedMs: Math.min(untilMs, last.untilMs) };
    });
  // Among equals, the backup comes first, because its files are there already.
  const [best] = ways.toSorted(
    (a, b) =>
      b.last.epoch - a.last.epoch || b.base.history.sinceMs - a.base.history.sinceMs || b.reachedMs - a.reachedMs,
  );
  if (best === undefined) return undefined;
  // The batch after the moment can have commits from before it that were written late.
  const needed = best.run.filter((_, at) => (best.run[at - 2]?.untilMs ?? 0) < untilMs);
  const base = later.find((each) => each === best.base);
  return { batches: needed, ...(base && { base }) };
}

/** What no restore needs. `backupTimes` are those of the target's backups of the namespace. */
export function expiredLog({ bases, batches }: StoredLog, backupTimes: readonly number[], nowMs: number): StoredLog {
  const cutoffOf = ({ history: { part } }: LogOrigin): number => {
    const baseTimes = bases.filter(({ history }) => history.part === part).map(({ endMs }) => endMs);
    const newestMs = Math.max(...backupTimes, ...baseTimes);
    return Math.max(Math.min(...backupTimes), Math.min(newestMs, nowMs - storedLogKeptMs)) - clockMarginMs;
  };
  const keptBases = bases.filter((base) => base.endMs >= cutoffOf(base));
  const isNeeded = (batch: StoredBatch): boolean =>
    batch.untilMs >= cutoffOf(batch) ||
    keptBases.some(({ fromLsn, history }) => history.id === batch.history.id && batch.toLsn >= fromLsn);
  const kept = new Set(latestBatches(batches).filter(isNeeded));
  return {
    batches: batches.filter((each) => !kept.has(each)),
    bases: bases.filter((each) => !keptBases.includes(each)),
  };
}
