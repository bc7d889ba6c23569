// Gives a copy of a data directory the log up to a moment. PostgreSQL applies it at its next start, as after a power loss.
import { constants } from 'node:fs';
import { type LogBase, type LogHistory, piecesAfter } from '@berth/api/databases';
import { type OpenPath, partsOf } from '../volume/files/open-path.ts';
import { type ChunkFile, readChunk } from './log-chunks.ts';
import { isSegmentName, logRecords, segmentName, segmentStart } from './log-format.ts';

export interface Replay {
  readonly history: LogHistory;
  readonly base: LogBase;
  readonly chunks: readonly ChunkFile[];
  /** How far the chunks must reach, so that a missing file cannot pass for the end of the log. */
  readonly toLsn: number;
  /** The first commit from this time on is left out, with all that follows. Without it, the whole log is written. */
  readonly untilMs?: number | undefined;
  readonly signal: AbortSignal;
}

/**
 * The end of the last commit before the moment. Stopping only at the next commit would not do: DROP DATABASE removes its
 * files with a record that precedes its commit.
 */
async function stopOf(run: readonly ChunkFile[], { base, history, untilMs }: Replay): Promise<number> {
  if (untilMs === undefined) return run.at(-1)?.toLsn ?? base.endLsn;
  const own = run.filter(({ commitMs, toLsn }) => commitMs > 0 && toLsn > base.endLsn);
  const firstLate = own.findIndex(({ commitMs }) => commitMs >= untilMs);
  let stopLsn = base.endLsn;
  for (const chunk of own.slice(firstLate < 0 ? -1 : Math.max(0, firstLate - 1)))
    for (const { commitMs, endLsn } of logRecords(await readChunk(chunk), chunk.fromLsn, history)) {
      if (commitMs === undefined || endLsn <= base.endLsn) continue;
      if (commitMs >= untilMs) return stopLsn;
      stopLsn = endLsn;
    }
  return stopLsn;
}

/** Writes into a segment that the copy may have already. With `isLast`, the rest of the segment becomes empty. */
async function writeSegment(log: OpenPath, history: LogHistory, lsn: number, bytes: Buffer, isLast = false) {
  const name = segmentName(history.timeline, lsn, history);
  await using entry = (await log.entry(name)) ?? (await log.createFile(name, []));
  await using file = await entry.openFile(constants.O_WRONLY);
  const offset = lsn % history.segmentBytes;
  for (let done = 0; done < bytes.length;)
    done += (await file.write(bytes, done, bytes.length - done, offset + done)).bytesWritten;
  if (isLast) await file.truncate(offset + bytes.length);
  await file.truncate(history.segmentBytes);
  const { gid, uid } = await log.stat();
  await file.chown(uid, gid);
}

/** Rejects unless the chunks continue the base without a hole. Resolves with the time before which it has all commits. */
export async function replayLog(data: OpenPath, replay: Replay): Promise<number> {
  const { base, chunks, history, signal, untilMs = Number.POSITIVE_INFINITY } = replay;
  const run = piecesAfter(base, chunks);
  if ((run.at(-1)?.toLsn ?? -1) < replay.toLsn) throw new Error('a file of the archived log is missing');
  const stopLsn = await stopOf(run, replay);
  await using log = await data.directory('pg_wal');
  for (const chunk of run.filter(({ fromLsn }) => fromLsn < stopLsn)) {
    signal.throwIfAborted();
    const [bytes, endLsn] = [await readChunk(chunk), Math.min(chunk.toLsn, stopLsn)];
    for (let at = Math.max(chunk.fromLsn, base.fromLsn); at < endLsn;) {
      const next = Math.min(endLsn, segmentStart(at, history) + history.segmentBytes);
      await writeSegment(log, history, at, bytes.subarray(at - chunk.fromLsn, next - chunk.fromLsn));
      at = next;
    }
  }
  if (stopLsn % history.segmentBytes > 0) await writeSegment(log, history, stopLsn, Buffer.alloc(0), true);
  const last = segmentName(history.timeline, stopLsn - 1, history);
  for (const name of (await log.names()).map(String)) if (isSegmentName(name) && name > last) await log.unlink(name);
  const reachedMs = Math.max(base.endMs, ...run.slice(-1).map((chunk) => chunk.untilMs));
  return Math.min(untilMs, reachedMs);
}

/** Opens a directory below another, and follows no link. A missing one is created for the owner of `model`. */
export async function descend(top: OpenPath, path: string, model?: OpenPath): Promise<OpenPath> {
  let current = await top.duplicate();
  for (const name of partsOf(path)) {
    await using parent = current;
    const isNew = model !== undefined && (await parent.makeDirectory(name, 0o755));
    current = await parent.directory(name);
    if (isNew) await model.stat().then(({ gid, uid }) => current.chown(uid, gid));
  }
  return current;
}

/** Moves the entry `name` of `from` to a path below `top`. What was there takes its place in `from`, under another name. */
export async function putInPlace(from: OpenPath, name: string, top: OpenPath, path: string): Promise<void> {
  const parts = partsOf(path);
  const last = parts.pop() ?? '';
  await using model = await from.directory(name);
  await using parent = await descend(top, parts.join('/'), model);
  await using present = await parent.entry(last);
  if (present !== undefined) await parent.move(last, from, `replaced-${name}`);
  await from.move(name, parent, last);
}
