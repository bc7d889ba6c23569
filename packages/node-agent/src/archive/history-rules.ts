// When a history continues, and when it needs another base.
import type { ServerFacts } from './live-log.ts';
import { currentBase, type History } from './part-record.ts';

const minuteMs = 60_000;
/** After this much log, a recovery would take longer than a few seconds. */
const replayedBytesMax = 256 * 2 ** 20;
/** Each base begins with a checkpoint, and without reflinks it is a full copy. */
const baseRestMs = { cloned: 15 * minuteMs, copied: 60 * minuteMs } as const;
const baseAgeMsMax = 24 * 60 * minuteMs;

export interface FoundLog {
  readonly facts: ServerFacts;
  readonly path: string;
  readonly flushedLsn: number;
  /** Of the bytes at the history's last record. Undefined if the server no longer has them. */
  readonly digest: string | undefined;
}

/** Why the server's log is not the continuation of the history. The next record must also name the last one. */
export function breakOf({ controlInode, identity, tip }: History, found: FoundLog): string | undefined {
  const { digest, facts, flushedLsn, path } = found;
  if (facts.system !== identity.system || path !== identity.path) return 'the database was created again or upgraded';
  if (facts.controlInode !== controlInode) return 'a restore, a rollback or a move replaced the data';
  const isSameLog =
    facts.timeline === identity.timeline &&
    facts.segmentBytes === identity.segmentBytes &&
    flushedLsn >= tip.lsn &&
    (digest === undefined || digest === tip.record?.digest);
  return isSameLog ? undefined : 'the log of the database took another course';
}

export interface BaseFacts {
  readonly nowMs: number;
  readonly hasReflinks: boolean;
  /** When a configuration file in the data directory has last changed. */
  readonly configuredMs: number;
}

export function needsBase(history: History, { configuredMs, hasReflinks, nowMs }: BaseFacts): boolean {
  const base = currentBase(history);
  if (base === undefined) return true;
  const ageMs = nowMs - base.endMs;
  if (ageMs < baseRestMs[hasReflinks ? 'cloned' : 'copied']) return false;
  const bytesMax = Math.max(replayedBytesMax, hasReflinks ? 0 : base.bytes / 2);
  return (
    history.tip.lsn - base.endLsn >= bytesMax ||
    (configuredMs >= base.startMs && configuredMs <= nowMs) ||
    (ageMs >= baseAgeMsMax && history.tip.commitMs > base.endMs)
  );
}
