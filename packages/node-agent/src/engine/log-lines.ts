import type { LogChunk } from './engine.ts';
import type { LogEntry, LogFormat } from './log-format.ts';

/** The buffer limit for an incomplete line. A longer line is emitted in pieces. */
const lineBytesMax = 2 ** 20;

export interface LineOptions {
  readonly format: LogFormat;
  /** Prefixes each line with the time at which it began. */
  readonly timestamps: boolean;
  /** Milliseconds since the Unix epoch: lines that began before are left out. */
  readonly sinceMs: number | undefined;
  /** Likewise, lines that began at this time or later are left out. */
  readonly untilMs?: number | undefined;
}

interface OpenLine {
  readonly isWanted: boolean;
  readonly pieces: Uint8Array[];
  bytes: number;
}

interface Run {
  readonly stream: LogChunk['stream'];
  readonly pieces: Uint8Array[];
}

const lineFeed = Buffer.from('\n');

/** Reassembles lines from log entries. The fragments of a line stay together even if the other stream interleaves. */
export class LogLines {
  readonly #options: LineOptions;
  readonly #open = new Map<LogChunk['stream'], OpenLine>();
  #unread: Buffer = Buffer.alloc(0);

  constructor(options: LineOptions) {
    this.#options = options;
  }

  /** Returns the lines that these bytes complete. Consecutive lines of one stream form one chunk. */
  take(added: Uint8Array): readonly LogChunk[] {
    const { format } = this.#options;
    const bytes = Buffer.concat([this.#unread, added]);
    const runs: Run[] = [];
    let start = 0;
    for (let end = format.endOf(bytes, start); end !== undefined; end = format.endOf(bytes, start)) {
      const entry = format.parse(bytes, start, end);
      if (entry !== undefined) this.#add(entry, runs);
      start = end;
    }
    this.#unread = bytes.subarray(start);
    return runs.map(chunkOf);
  }

  /** The unterminated last lines. */
  rest(): readonly LogChunk[] {
    return [...this.#open].map(([stream, { pieces }]) => chunkOf({ stream, pieces }));
  }

  #add(entry: LogEntry, runs: Run[]): void {
    const { bytes, isLineEnd, stream } = entry;
    const line = this.#open.get(stream) ?? this.#begin(entry);
    line.bytes += bytes.length;
    if (isLineEnd) this.#open.delete(stream);
    else this.#open.set(stream, line);
    if (!line.isWanted) return;
    if (!isLineEnd && line.bytes < lineBytesMax) {
      // A copy: `bytes` is a small part of what was read at once.
      line.pieces.push(Buffer.from(bytes));
      return;
    }
    let run = runs.at(-1);
    if (run?.stream !== stream) {
      run = { stream, pieces: [] };
      runs.push(run);
    }
    run.pieces.push(...line.pieces, bytes);
    if (isLineEnd) run.pieces.push(lineFeed);
    else this.#open.set(stream, { isWanted: true, pieces: [], bytes: 0 });
  }

  #begin({ time }: LogEntry): OpenLine {
    const { timestamps, sinceMs, untilMs } = this.#options;
    const isWanted =
      (sinceMs === undefined || Date.parse(time()) >= sinceMs) &&
      (untilMs === undefined || Date.parse(time()) < untilMs);
    return { isWanted, pieces: timestamps ? [Buffer.from(`${time()} `)] : [], bytes: 0 };
  }
}

function chunkOf({ stream, pieces }: Run): LogChunk {
  return { stream, bytes: Buffer.concat(pieces) };
}

export async function* firstBytes(output: AsyncIterable<LogChunk>, limit: number): AsyncGenerator<LogChunk> {
  let left = limit;
  for await (const { stream, bytes } of output) {
    yield { stream, bytes: bytes.subarray(0, Math.min(left, bytes.length)) };
    left -= bytes.length;
    if (left <= 0) return;
  }
}
