import type { LogEntry, LogFormat } from './log-format.ts';

/** Each entry is preceded and followed by its length, as a 32-bit big-endian integer. */
const lengthBytes = 4;
/** Docker's own limit for an entry. */
const entryBytesMax = 1_000_000;
/** Every entry begins with these bytes, because its first field is `stdout` or `stderr`. */
const beginning = Buffer.from('\n\x06st');
const beginningNumber = beginning.readUInt32BE();

/** The wire tags of the fields of `LogEntry` in Docker's entry.proto. */
const field = { source: 0x0a, time: 0x10, line: 0x1a, partial: 0x20, piece: 0x2a } as const;
/** The first field of `PartialLogEntryMetadata`, which is there only when it is true. */
const isLastPiece = 0x08;

/** The format of the `local` log driver: length-delimited protobuf messages. It preserves every byte. */
export const recordLog: LogFormat = {
  endOf(bytes, start) {
    if (bytes.length - start < lengthBytes + beginning.length) return undefined;
    const length = bytes.readUInt32BE(start);
    if (length <= entryBytesMax && beginsAt(bytes, start)) {
      const end = start + length + 2 * lengthBytes;
      if (end > bytes.length) return undefined;
      if (bytes.readUInt32BE(end - lengthBytes) === length) return end;
    }
    const next = bytes.indexOf(beginning, start + lengthBytes + 1);
    return next < 0 ? undefined : next - lengthBytes;
  },
  startOf(bytes, end, isAll) {
    const length = end < lengthBytes ? 0 : bytes.readUInt32BE(end - lengthBytes);
    const start = end - length - 2 * lengthBytes;
    if (start < 0 && length <= entryBytesMax && !isAll) return undefined;
    if (start >= 0 && bytes.readUInt32BE(start) === length && beginsAt(bytes, start)) return start;
    const before = bytes.lastIndexOf(beginning, end - beginning.length) - lengthBytes;
    return before < 0 ? (isAll ? 0 : undefined) : before;
  },
  parse(bytes, start, end) {
    const isWhole = end - start > 2 * lengthBytes && bytes.readUInt32BE(start) === end - start - 2 * lengthBytes;
    return isWhole ? entryOf(bytes, start + lengthBytes, end - lengthBytes) : undefined;
  },
};

function beginsAt(bytes: Buffer, start: number): boolean {
  return bytes.readUInt32BE(start + lengthBytes) === beginningNumber;
}

function entryOf(bytes: Buffer, start: number, end: number): LogEntry {
  let at = start;
  const number = (): number => {
    let value = 0;
    for (let shift = 1; ; shift *= 128) {
      const byte = bytes[at++] as number;
      value += (byte & 127) * shift;
      if (byte < 128 || at >= end) return value;
    }
  };
  let stream: LogEntry['stream'] = 'stdout';
  let timeAt = end;
  let line = emptyLine;
  let isLineEnd = true;
  while (at < end) {
    const tag = number();
    if (tag === field.time) timeAt = at;
    const value = number();
    if ((tag & 7) === 0) {
      if (tag === field.partial && value === 1) isLineEnd = false;
      continue;
    }
    if (tag === field.source) stream = bytes[at + 3] === 0x65 ? 'stderr' : 'stdout';
    else if (tag === field.line) line = bytes.subarray(at, at + value);
    else if (tag === field.piece) isLineEnd = bytes[at] === isLastPiece;
    at += value;
  }
  return { stream, bytes: line, isLineEnd, time: () => timeOf(bytes, timeAt) };
}

const emptyLine: Buffer = Buffer.alloc(0);

/** Formatting a date costs more than all else of an entry, and neighbouring entries mostly share their second. */
let lastSecond = { number: 0, text: '1970-01-01T00:00:00' };

/** Reads a varint of nanoseconds since the Unix epoch. That is too large for a number, so seconds and nanoseconds are summed apart. */
function timeOf(bytes: Buffer, at: number): string {
  let [seconds, nanoseconds] = [0, 0];
  for (const [index, weight] of digitWeights.entries()) {
    const byte = bytes[at + index] ?? 0;
    seconds += (byte & 127) * weight.seconds;
    nanoseconds += (byte & 127) * weight.nanoseconds;
    if (byte < 128) break;
  }
  seconds += Math.floor(nanoseconds / 1e9);
  if (seconds !== lastSecond.number)
    lastSecond = { number: seconds, text: new Date(seconds * 1000).toISOString().slice(0, 19) };
  return `${lastSecond.text}.${String(nanoseconds % 1e9).padStart(9, '0')}Z`;
}

const digitWeights = Array.from({ length: 9 }, (_, index) => {
  const weight = 128n ** BigInt(index);
  return { seconds: Number(weight / 1_000_000_000n), nanoseconds: Number(weight % 1_000_000_000n) };
});
