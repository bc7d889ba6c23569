import type { FileHandle } from 'node:fs/promises';
import type { LogFiles, LogPosition } from './log-files.ts';
import type { LogEntry, LogFormat } from './log-format.ts';

const chunkBytes = 64 * 1024;

/** Where the last `lines` lines before `untilMs` begin; a line that Docker keeps in pieces counts once. */
export async function tailPosition(
  files: LogFiles,
  format: LogFormat,
  lines: number,
  untilMs?: number,
): Promise<LogPosition> {
  let left = lines;
  let isLast = true;
  let position: LogPosition = { file: 0, offset: 0 };
  for await (const { file, handle, bytes } of files.backwards()) {
    if (isLast) position = { file, offset: bytes };
    for await (const { entry, offset } of entriesBackwards(handle, format, bytes)) {
      // A fragment without a line feed belongs to the next entry. At the end of the log it counts as a line.
      const counts = entry !== undefined && (untilMs === undefined || Date.parse(entry.time()) < untilMs);
      if (counts && (isLast || entry.isLineEnd)) {
        if (left === 0) return position;
        left -= 1;
        isLast = false;
      }
      position = { file, offset };
    }
  }
  return { file: 0, offset: 0 };
}

async function* entriesBackwards(
  handle: FileHandle,
  format: LogFormat,
  bytes: number,
): AsyncGenerator<{ readonly entry: LogEntry | undefined; readonly offset: number }> {
  /** The tail of an entry whose start has not been read yet. */
  let pending: Buffer = Buffer.alloc(0);
  for (let start = bytes; start > 0;) {
    const length = Math.min(chunkBytes, start);
    start -= length;
    const { buffer, bytesRead } = await handle.read(Buffer.allocUnsafe(length), 0, length, start);
    const chunk = Buffer.concat([buffer.subarray(0, bytesRead), pending]);
    let end = chunk.length;
    while (end > 0) {
      const entryStart = format.startOf(chunk, end, start === 0);
      if (entryStart === undefined) break;
      yield { entry: format.parse(chunk, entryStart, end), offset: start + entryStart };
      end = entryStart;
    }
    pending = chunk.subarray(0, end);
  }
}
