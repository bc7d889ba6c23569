import { createHash, type Hash } from 'node:crypto';
import { ByteWriter } from '../codec/byte-writer.ts';
import type { PinnedLevelFiles } from '../leveldb/pinned-level-files.ts';
import { readBlocks } from '../state/level-blocks.ts';
import type { StateDatabase } from '../state/state-database.ts';
import { decodeMeta, type StateMeta } from '../state/state-meta.ts';
import { recordKeys } from '../state/state-records.ts';
import { encodeHead, endMark, type SnapshotForm } from './snapshot-format.ts';

/** Includes history that is compacted but not yet deleted, because retained records may refer to it. */
const allRecords = { gte: '', lt: '\u007f' };
/** Bytes gathered before a piece is handed out. */
const pieceBytes = 64 * 1024;

/** Consecutive records in snapshot encoding. */
interface Piece {
  readonly records: number;
  readonly bytes: Uint8Array;
}

/**
 * A point-in-time view of a state database, readable until it is closed while writes continue. The stream is the same
 * every time it is read.
 */
export class SnapshotSource {
  readonly form: SnapshotForm;
  readonly meta: StateMeta;
  readonly #pieces: () => AsyncIterable<Piece>;
  readonly #close: () => Promise<void>;

  private constructor(
    form: SnapshotForm,
    meta: StateMeta,
    pieces: () => AsyncIterable<Piece>,
    close: () => Promise<void>,
  ) {
    this.form = form;
    this.meta = meta;
    this.#pieces = pieces;
    this.#close = close;
  }

  /** Undefined while nothing was ever written. */
  static async ofRecords({ level }: StateDatabase): Promise<SnapshotSource | undefined> {
    const snapshot = level.snapshot();
    const record = await level.get(recordKeys.meta, { snapshot });
    if (record === undefined) {
      await snapshot.close();
      return undefined;
    }
    const blocks = (): ReturnType<typeof readBlocks> => readBlocks(level, allRecords, { snapshot });
    return new SnapshotSource(
      'records',
      decodeMeta(record),
      () => recordPieces(blocks()),
      () => snapshot.close(),
    );
  }

  /**
   * Must be called between writes. Returns undefined if nothing was ever written. Throws if the files cannot be held
   * open; see `PinnedLevelFiles`.
   */
  static async ofFiles({ disk, level }: StateDatabase): Promise<SnapshotSource | undefined> {
    const record = await level.get(recordKeys.meta);
    if (record === undefined) return undefined;
    const pinned = await disk.pinLevelFiles(level.location);
    return new SnapshotSource(
      'files',
      decodeMeta(record),
      () => filePieces(pinned),
      () => pinned.close(),
    );
  }

  /** A piece is valid until the next one is requested. */
  async *stream(): AsyncGenerator<Uint8Array, void, undefined> {
    const hash = createHash('sha256');
    yield hashed(hash, encodeHead(this));
    let count = 0;
    for await (const { records, bytes } of this.#pieces()) {
      count += records;
      yield hashed(hash, bytes);
    }
    yield hashed(hash, new ByteWriter(16).uint32(endMark).safeInteger(count).finish());
    yield hash.digest();
  }

  async close(): Promise<void> {
    await this.#close();
  }
}

async function* recordPieces(blocks: AsyncIterable<[string, Uint8Array][]>): AsyncGenerator<Piece, void, undefined> {
  let writer = new ByteWriter(pieceBytes * 2);
  let records = 0;
  for await (const block of blocks) {
    for (const [key, value] of block) {
      const keyBytes = Buffer.from(key);
      writer.uint32(keyBytes.length).uint32(value.length).raw(keyBytes).raw(value);
      records += 1;
      if (writer.length < pieceBytes) continue;
      yield { records, bytes: writer.finish() };
      writer = new ByteWriter(pieceBytes * 2);
      records = 0;
    }
  }
  if (records > 0) yield { records, bytes: writer.finish() };
}

/** Yields each record header as a separate piece, so that the file content is not copied. */
async function* filePieces(pinned: PinnedLevelFiles): AsyncGenerator<Piece, void, undefined> {
  for await (const [name, bytes] of pinned.pieces()) {
    const nameBytes = Buffer.from(name);
    const head = new ByteWriter(8 + nameBytes.length).uint32(nameBytes.length).uint32(bytes.length).raw(nameBytes);
    yield { records: 1, bytes: head.finish() };
    if (bytes.length > 0) yield { records: 0, bytes };
  }
}

function hashed(hash: Hash, piece: Uint8Array): Uint8Array {
  hash.update(piece);
  return piece;
}
