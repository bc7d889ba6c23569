// How PostgreSQL's archived log is named in backups and in a target. A position (LSN) counts the bytes of the log.
import { isFields, isShortListOf } from '../meta/json-annotation.ts';

export interface LogShape {
  readonly segmentBytes: number;
  readonly pageBytes: number;
}

/** One unbroken run of the log of one data directory. Data from one history is never combined with the log of another. */
export interface LogHistory extends LogShape {
  readonly id: string;
  /** The claim or the host directory that has the data directory. */
  readonly part: string;
  /** The data directory, relative to `part`. */
  readonly path: string;
  /** PostgreSQL's system identifier, which restores keep and `initdb` and `pg_upgrade` change. */
  readonly system: string;
  readonly timeline: number;
  readonly sinceMs: number;
}

/** A copy of the data directory. It needs the log from `fromLsn` to at least `endLsn`, and serves times from `endMs` on. */
export interface LogBase {
  readonly fromLsn: number;
  readonly endLsn: number;
  readonly endMs: number;
}

/** A part of the log. With those before it, it has every commit from before `untilMs`. */
export interface LogPiece {
  readonly fromLsn: number;
  readonly toLsn: number;
  readonly untilMs: number;
}

/** The place of a backup in the history of a server. */
export interface SavedLogBase extends LogBase {
  readonly history: LogHistory;
}

/** What a restore adds to the backup of a claim and its host directories. */
export interface LogRecovery {
  /** Each with the restic snapshot that has its data directory. */
  readonly bases: readonly (SavedLogBase & { readonly snapshot: string })[];
  /** Of the namespace that was backed up. */
  readonly namespaceUid: string;
  /** Without it, the whole log is applied. */
  readonly untilMs?: number;
}

function hasNumbers(value: unknown, names: readonly string[]): value is Readonly<Record<string, unknown>> {
  return isFields(value) && names.every((name) => Number.isSafeInteger(value[name]) && Number(value[name]) >= 0);
}

export function isLogHistory(value: unknown): value is LogHistory {
  return (
    hasNumbers(value, ['segmentBytes', 'pageBytes', 'timeline', 'sinceMs']) &&
    ['id', 'part', 'path', 'system'].every((name) => typeof value[name] === 'string') &&
    // The limits of PostgreSQL.
    Number(value['pageBytes']) >= 2 ** 10 &&
    Number(value['segmentBytes']) >= 2 ** 20 &&
    Number(value['segmentBytes']) <= 2 ** 30
  );
}

export function isLogBase(value: unknown): value is LogBase {
  return hasNumbers(value, ['fromLsn', 'endLsn', 'endMs']);
}

export function isLogPiece(value: unknown): value is LogPiece {
  return hasNumbers(value, ['fromLsn', 'toLsn', 'untilMs']);
}

export function isSavedLogBase(value: unknown): value is SavedLogBase {
  return isFields(value) && isLogBase(value) && isLogHistory(value['history']);
}

export function isLogRecovery(value: unknown): value is LogRecovery {
  return (
    isFields(value) &&
    isShortListOf(value['bases'], isSavedLogBase) &&
    typeof value['namespaceUid'] === 'string' &&
    typeof (value['untilMs'] ?? 0) === 'number'
  );
}

/** The pieces that continue a base without a hole, in their order. Empty unless they reach the end of the base. */
export function piecesAfter<Piece extends LogPiece>(base: LogBase, pieces: readonly Piece[]): readonly Piece[] {
  const run: Piece[] = [];
  let position = base.fromLsn;
  for (const piece of pieces.toSorted((a, b) => a.fromLsn - b.fromLsn || a.toLsn - b.toLsn || a.untilMs - b.untilMs)) {
    if (piece.fromLsn > position || piece.toLsn < position) continue;
    run.push(piece);
    position = piece.toLsn;
  }
  return position >= base.endLsn ? run : [];
}
