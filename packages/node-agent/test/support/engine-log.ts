import { existsSync, renameSync, writeFileSync } from 'node:fs';

let pieces = 0;

/** Encodes an entry like Docker's `local` driver. A fragment carries metadata that marks whether it is the last one. */
export function recordEntry(log: string | Buffer, stream: string, timeMs: number): Buffer {
  const bytes = Buffer.from(log);
  const isLineEnd = bytes.at(-1) === 0x0a;
  const line = isLineEnd ? bytes.subarray(0, -1) : bytes;
  const piece = isLineEnd && pieces === 0 ? undefined : [...(isLineEnd ? [8, 1] : []), 0x12, 1, 0x61, 0x18, ++pieces];
  if (isLineEnd && stream === 'stdout') pieces = 0;
  const entry = Buffer.concat([
    Buffer.from([0x0a, stream.length, ...Buffer.from(stream), 0x10, ...varint(BigInt(timeMs) * 1_000_000n)]),
    line.length === 0 ? line : Buffer.concat([Buffer.from([0x1a, ...varint(BigInt(line.length))]), line]),
    Buffer.from(piece === undefined ? [] : [0x20, 1, 0x2a, piece.length, ...piece]),
  ]);
  const length = Buffer.alloc(4);
  length.writeUInt32BE(entry.length);
  return Buffer.concat([length, entry, length]);
}

function varint(value: bigint): readonly number[] {
  return value < 128n ? [Number(value)] : [Number(value & 127n) | 128, ...varint(value >> 7n)];
}

const filesKept = 5;

/** Rotates the log at this path as Docker does. */
export function rotateEngineLog(path: string): void {
  for (let number = filesKept - 1; number > 0; number -= 1) {
    const from = number === 1 ? path : `${path}.${number - 1}`;
    if (existsSync(from)) renameSync(from, `${path}.${number}`);
  }
  writeFileSync(path, '');
}
