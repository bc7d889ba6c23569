import { crc32 } from 'node:zlib';
import { type Entry, parseEntryFrame } from '@berth/raft';
import { CodecError } from '../codec/byte-reader.ts';
import { ByteWriter } from '../codec/byte-writer.ts';
import { type Disk, type Level, realDisk } from '../host/disk.ts';
import { RangeCompactor } from '../host/range-compactor.ts';
import type { ChainIndex } from './chain-index.ts';
import {
  decodeBase,
  decodeHardState,
  encodeBase,
  encodeEntryRecord,
  encodeHardState,
  lastPossibleIndex,
  logKeys,
  recordChain,
  recordFrameOffset,
  type StoredBase,
  type StoredHardState,
} from './log-records.ts';

type LogBatch = ReturnType<Level['batch']>;

const readAtOnce = 256;
const writeBufferBytesMax = 4 * 1024 * 1024;

/** A stored entry with its chain value, not yet verified. */
export interface StoredEntry {
  readonly index: number;
  readonly chain: number;
  readonly record: Uint8Array;
}

/** Entries, base and hard state in a LevelDB of their own, so that the state's compaction never stalls an append. */
export class LogDatabase {
  readonly #level: Level;
  readonly #compactor: RangeCompactor;
  readonly #scratch = new ByteWriter(64 * 1024);
  /** Other generations, and this generation up to this index, have been deleted. */
  #cleared: { readonly generation: number; readonly index: number } | undefined;

  private constructor(level: Level) {
    this.#level = level;
    this.#compactor = new RangeCompactor(level, logKeys.entry(0, 0));
  }

  /** Uses small buffers, because larger ones only lengthen the pauses. Values are mostly text and compress well. */
  static async open(directory: string, disk: Disk = realDisk): Promise<LogDatabase> {
    const writeBufferSize = Math.min(writeBufferBytesMax, disk.bufferBytes());
    return new LogDatabase(await disk.openLevel(directory, { writeBufferSize }));
  }

  /** Undefined when there is none; throws a `CodecError` when it is damaged. */
  async readBase(): Promise<StoredBase | undefined> {
    const record = await this.#level.get(logKeys.base);
    return record === undefined ? undefined : decodeBase(record);
  }

  /** Returns the valid hard state records and the number of corrupt ones. */
  async readHardStates(): Promise<{ readonly found: StoredHardState[]; readonly damaged: number }> {
    const found: StoredHardState[] = [];
    let damaged = 0;
    for (const key of logKeys.hardStates) {
      const record = await this.#level.get(key);
      if (record === undefined) continue;
      try {
        found.push(decodeHardState(key, record));
      } catch (error) {
        if (!(error instanceof CodecError)) throw error;
        damaged += 1;
      }
    }
    return { found, damaged };
  }

  /** Yields the stored entries after `base` in ascending order. The caller must detect gaps. */
  async *storedEntries(generation: number, base: number): AsyncGenerator<StoredEntry, void, undefined> {
    const iterator = this.#level.iterator(logKeys.entries(generation, base + 1, lastPossibleIndex));
    try {
      for (;;) {
        const entries = await iterator.nextv(readAtOnce);
        if (entries.length === 0) return;
        for (const [key, record] of entries) yield { index: logKeys.indexOf(key), chain: recordChain(record), record };
      }
    } finally {
      await iterator.close();
    }
  }

  /**
   * Reads consecutive entries from `from`: at most `maxBytes` of frames, but at least one. Throws on a corrupt entry.
   */
  async read(generation: number, from: number, to: number, maxBytes: number): Promise<Entry[]> {
    const iterator = this.#level.iterator(logKeys.entries(generation, from, to));
    const entries: Entry[] = [];
    let bytes = 0;
    try {
      for (let wanted = from; wanted <= to; wanted++) {
        const found = await iterator.next();
        if (found === undefined || logKeys.indexOf(found[0]) !== wanted)
          throw new CodecError(`entry ${wanted} is missing from the log`);
        const entry = parseRecord(found[1]);
        bytes += entry.frame.length;
        if (entries.length > 0 && bytes > maxBytes) break;
        entries.push(entry);
      }
    } finally {
      await iterator.close();
    }
    return entries;
  }

  batch(): LogBatchWriter {
    return new LogBatchWriter(this.#level.batch(), this.#scratch);
  }

  /**
   * Deletes entries before the base and entries of other generations, in slices and without syncing. LevelDB scans over
   * tombstones until it compacts them, so each call starts where the previous one stopped.
   */
  async deleteObsolete(generation: number, base: number): Promise<void> {
    const ranges =
      this.#cleared?.generation === generation
        ? [logKeys.entries(generation, this.#cleared.index + 1, base)]
        : logKeys.obsolete(generation, base);
    for (const range of ranges) await this.#level.clear(range);
    // The first call is part of the start, which a compaction would slow down.
    if (this.#cleared !== undefined) this.#compactor.compactUpTo(logKeys.entry(generation, base));
    this.#cleared = { generation, index: base };
  }

  async close(): Promise<void> {
    await this.#level.close();
  }
}

/** Builds one atomic, synced write. */
export class LogBatchWriter {
  readonly #batch: LogBatch;
  /** LevelDB copies each record immediately, so one buffer serves all of them. */
  readonly #scratch: ByteWriter;
  bytes = 0;
  entries = 0;

  constructor(batch: LogBatch, scratch: ByteWriter) {
    this.#batch = batch;
    this.#scratch = scratch;
  }

  truncate(generation: number, from: number, last: number): void {
    for (let index = from; index <= last; index++) this.#batch.del(logKeys.entry(generation, index));
  }

  append(generation: number, entry: Entry, chains: ChainIndex): void {
    const record = encodeEntryRecord(chains.append(entry), entry.frame, this.#scratch);
    this.#batch.put(logKeys.entry(generation, entry.index), record);
    this.bytes += record.length;
    this.entries += 1;
  }

  base(stored: StoredBase): void {
    this.#batch.put(logKeys.base, encodeBase(stored));
  }

  hardState(stored: StoredHardState): void {
    this.#batch.put(logKeys.hardState(stored.seq), encodeHardState(stored));
  }

  async commit(): Promise<void> {
    await this.#batch.write({ sync: true });
  }
}

/** Parses the entry in a stored record. Throws a `CodecError` if it is corrupt. */
export function parseRecord(record: Uint8Array): Entry {
  // Copy the frame, so that the entry does not retain LevelDB's whole buffer.
  const parsed = parseEntryFrame(new Uint8Array(record.subarray(recordFrameOffset)), 0, crc32);
  if (!parsed.ok) throw new CodecError(parsed.fault);
  return parsed.entry;
}
