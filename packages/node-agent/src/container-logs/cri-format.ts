import type { LogFormat } from '../engine/log-format.ts';

/** The length of the timestamp that begins every line (`2026-01-02T03:04:05.123456789Z`). These sort as text. */
export const timeLength = 30;
/** Time, stream and tag with a space after each. */
const prefixLength = timeLength + ' stdout F '.length;

export interface CriLines {
  readonly text: Buffer;
  /** The part of the input that became `text`. What follows `end` is an entry that is still being written. */
  readonly start: number;
  readonly end: number;
}

/**
 * Converts entries of the engine's log to the CRI text format: `TIME STREAM TAG CONTENT`, with the tag `P` for a line that continues and `F` for its
 * last part. Each entry becomes one line, so the result does not depend on how the input is cut. Leading entries up to the time `after` are skipped.
 */
export function criLines(format: LogFormat, bytes: Buffer, after = ''): CriLines {
  let text = Buffer.allocUnsafe(2 * bytes.length);
  let [length, start, end] = [0, 0, 0];
  for (let next = format.endOf(bytes, end); next !== undefined; next = format.endOf(bytes, end)) {
    const entry = format.parse(bytes, end, next);
    const time = entry?.time() ?? '';
    end = next;
    if (length === 0 && time <= after) start = next;
    else if (entry !== undefined) {
      const needed = length + time.length + prefixLength + entry.bytes.length;
      if (needed > text.length) text = Buffer.concat([text.subarray(0, length)], 2 * needed);
      length += text.write(`${time} ${entry.stream} ${entry.isLineEnd ? 'F' : 'P'} `, length, 'latin1');
      text.set(entry.bytes, length);
      length = text.writeUInt8(0x0a, length + entry.bytes.length);
    }
  }
  return { text: text.subarray(0, length), start, end };
}
