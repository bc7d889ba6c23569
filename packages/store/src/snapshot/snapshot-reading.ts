import { createHash, timingSafeEqual } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { ByteReader } from '../codec/byte-reader.ts';
import {
  decodeMetaText,
  digestBytes,
  endMark,
  formOf,
  headBytesMax,
  magicBytes,
  SnapshotError,
  type SnapshotHead,
} from './snapshot-format.ts';

/** Longest record; far above what a transaction may hold. */
const recordBytesMax = 64 * 1024 * 1024;
/** Two length fields. The trailer after the last record is at least this long too. */
const recordHeadBytes = 8;

const pieceBytes = 1024 * 1024;

/** The bytes of a snapshot file, for `readSnapshot`. */
export function snapshotFile(path: string): AsyncIterable<Uint8Array> {
  return createReadStream(path, { highWaterMark: pieceBytes });
}

/** Receives the contents of a snapshot while it is being verified. */
export interface SnapshotVisitor {
  head(head: SnapshotHead): void | Promise<void>;
  /**
   * `value` is a view that is valid only until the call, or its promise, completes. In the `files` form, where only the
   * order matters, a record may arrive in several calls.
   */
  record(key: string, value: Uint8Array): void | Promise<void>;
}

export interface SnapshotSummary extends SnapshotHead {
  readonly records: number;
  readonly bytes: number;
}

/**
 * Reads a whole snapshot. Throws a `SnapshotError` if it is invalid in any way, so visited data is unreliable until
 * this resolves. Awaits only when necessary, because a snapshot can have millions of records.
 */
export async function readSnapshot(
  pieces: AsyncIterable<Uint8Array>,
  visitor: SnapshotVisitor,
): Promise<SnapshotSummary> {
  await using input = new PieceReader(pieces);
  const head = await readHead(input);
  await visitor.head(head);
  let records = 0;
  for (;;) {
    if (!input.holds(recordHeadBytes)) await input.gather(recordHeadBytes);
    const keyBytes = input.uint32();
    if (keyBytes === endMark) break;
    const valueBytes = input.uint32();
    if (keyBytes + valueBytes > recordBytesMax)
      throw new SnapshotError(`record ${records} declares an implausible length of ${keyBytes + valueBytes} bytes`);
    if (head.form === 'files') await readParts(input, visitor, keyBytes, valueBytes);
    else {
      if (!input.holds(keyBytes + valueBytes)) await input.gather(keyBytes + valueBytes);
      const key = input.text(keyBytes);
      const visited = visitor.record(key, input.take(valueBytes));
      if (visited !== undefined) await visited;
    }
    records += 1;
  }
  await input.gather(8);
  const counted = readCount(input.take(8));
  if (counted !== records)
    throw new SnapshotError(`the snapshot has ${records} records, but its trailer declares ${counted}`);
  const digest = input.digest();
  await input.gather(digestBytes);
  if (!timingSafeEqual(digest, input.take(digestBytes)))
    throw new SnapshotError('checksum mismatch: the snapshot is damaged');
  if (!(await input.atEnd())) throw new SnapshotError('unexpected data after the end of the snapshot');
  return { ...head, records, bytes: input.position };
}

/** Passes a record to the visitor in parts, split at the boundaries of the input pieces. */
async function readParts(
  input: PieceReader,
  visitor: SnapshotVisitor,
  keyBytes: number,
  valueBytes: number,
): Promise<void> {
  await input.gather(keyBytes);
  const key = input.text(keyBytes);
  let left = valueBytes;
  do {
    if (left > 0) await input.gather(1);
    const part = input.takeUpTo(left);
    await visitor.record(key, part);
    left -= part.length;
  } while (left > 0);
}

function readCount(bytes: Uint8Array): number {
  try {
    return new ByteReader(bytes).safeInteger();
  } catch (error) {
    throw new SnapshotError('the number of records cannot be read: the snapshot is damaged', { cause: error });
  }
}

/** Reads only the header. */
export async function readSnapshotHead(pieces: AsyncIterable<Uint8Array>): Promise<SnapshotHead> {
  await using input = new PieceReader(pieces);
  return await readHead(input);
}

async function readHead(input: PieceReader): Promise<SnapshotHead> {
  await input.gather(magicBytes);
  const form = formOf(input.take(magicBytes));
  if (form === undefined) throw new SnapshotError('this is not a snapshot of a Berth store');
  await input.gather(4);
  const length = input.uint32();
  if (length > headBytesMax) throw new SnapshotError(`the header declares an implausible length of ${length} bytes`);
  await input.gather(length);
  try {
    return { form, meta: decodeMetaText(input.take(length)) };
  } catch (error) {
    throw new SnapshotError('the header cannot be read: the snapshot is damaged', { cause: error });
  }
}

const nothing = Buffer.alloc(0);

/**
 * Reads exact byte counts from pieces of any size, and hashes what it reads. A piece is valid until the next one is
 * requested, and returned views until the next `gather`. Only data that spans pieces is copied.
 */
class PieceReader implements AsyncDisposable {
  readonly #pieces: AsyncIterator<Uint8Array>;
  readonly #hash = createHash('sha256');
  #piece: Buffer = nothing;
  #at = 0;
  /** Up to here the piece is part of the hash. */
  #hashed = 0;
  #before = 0;
  /** The remainder of an input piece whose start was joined to the previous data. */
  #following: Buffer = nothing;

  constructor(pieces: AsyncIterable<Uint8Array>) {
    this.#pieces = pieces[Symbol.asyncIterator]();
  }

  /** Lets the source close its file if the reading ends early. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#pieces.return?.();
  }

  get position(): number {
    return this.#before + this.#at;
  }

  holds(length: number): boolean {
    return this.#piece.length - this.#at >= length;
  }

  /** Makes sure that `length` bytes can be taken. */
  async gather(length: number): Promise<void> {
    if (this.holds(length)) return;
    this.#hashTaken();
    this.#before += this.#at;
    let rest = this.#piece.subarray(this.#at);
    while (rest.length === 0) rest = await this.#next();
    this.#piece = rest.length < length ? await this.#joined(rest, length) : rest;
    this.#at = 0;
    this.#hashed = 0;
  }

  uint32(): number {
    this.#at += 4;
    return this.#piece.readUInt32BE(this.#at - 4);
  }

  text(length: number): string {
    this.#at += length;
    return this.#piece.toString('utf8', this.#at - length, this.#at);
  }

  take(length: number): Uint8Array {
    this.#at += length;
    return this.#piece.subarray(this.#at - length, this.#at);
  }

  /** As many as are at hand, at most `length`. */
  takeUpTo(length: number): Uint8Array {
    return this.take(Math.min(length, this.#piece.length - this.#at));
  }

  /** The digest of all bytes read so far. */
  digest(): Buffer {
    this.#hashTaken();
    return this.#hash.copy().digest();
  }

  async atEnd(): Promise<boolean> {
    if (this.holds(1) || this.#following.length > 0) return false;
    for (;;) {
      const { done, value } = await this.#pieces.next();
      if (done === true) return true;
      if (value.length > 0) return false;
    }
  }

  async #joined(rest: Buffer, length: number): Promise<Buffer> {
    const whole = Buffer.allocUnsafe(length);
    let filled = rest.copy(whole);
    while (filled < length) {
      const next = await this.#next();
      const copied = next.copy(whole, filled);
      filled += copied;
      this.#following = next.subarray(copied);
    }
    return whole;
  }

  async #next(): Promise<Buffer> {
    const following = this.#following;
    this.#following = nothing;
    if (following.length > 0) return following;
    const { done, value } = await this.#pieces.next();
    if (done === true) throw new SnapshotError('the snapshot is truncated');
    return Buffer.from(value.buffer, value.byteOffset, value.length);
  }

  #hashTaken(): void {
    if (this.#at > this.#hashed) this.#hash.update(this.#piece.subarray(this.#hashed, this.#at));
    this.#hashed = this.#at;
  }
}
