import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import type { HardState } from '@berth/raft';
import { type Disk, type DiskFile, realDisk } from '../host/disk.ts';

/** The member that a data directory belongs to. Only a restore or a recovery changes it. */
export interface Identity {
  readonly clusterId: string;
  /** Identifies the Raft group. A restored or recovered cluster gets a new one. */
  readonly groupId: string;
  readonly memberId: number;
  /** UUID of this directory. */
  readonly directory: string;
}

/** A durable entry, whose chain value verifies all earlier entries. */
export interface Watermark {
  readonly index: number;
  readonly chain: number;
}

/** The state that a member must never lose (its "promises"). Kept outside LevelDB, which can silently lose its tail. */
export interface Promises {
  readonly identity: Identity;
  /** Incremented at every process start. */
  readonly incarnation: number;
  readonly hardState: HardState;
  /** Sequence number of the hard state. LevelDB is written first, so it is behind only if it lost its tail. */
  readonly hardStateSeq: number;
  /** The log reaches at least up to here. */
  readonly watermark: Watermark;
  /** Directory of the active state database, in case the log is lost. */
  readonly stateFolder: string;
}

const names = ['promise-0', 'promise-1'] as const;
const fileBytes = 4096;
const headBytes = 8;

interface Copy {
  readonly seq: number;
  readonly promises: Promises;
}

export interface FoundPromises {
  /** The newest valid copy. */
  readonly promises: Promises | undefined;
  /** Number of copies that exist but are corrupt. */
  readonly damaged: number;
}

/** Two checksummed files of 4 KiB, written alternately and synced, so that a torn write leaves the other one intact. */
export class PromiseFile {
  readonly #files: readonly [DiskFile, DiskFile];
  #seq: number;
  #promises: Promises;
  #writing: Promise<void> = Promise.resolve();

  private constructor(files: readonly [DiskFile, DiskFile], seq: number, promises: Promises) {
    this.#files = files;
    this.#seq = seq;
    this.#promises = promises;
  }

  static async read(directory: string, disk: Disk = realDisk): Promise<FoundPromises> {
    const { best, damaged } = await readBest(disk, directory);
    return { promises: best?.promises, damaged };
  }

  /** Opens the files for writing and makes `promises` durable in both of them. */
  static async open(directory: string, promises: Promises, disk: Disk = realDisk): Promise<PromiseFile> {
    const { best } = await readBest(disk, directory);
    const files = [await openFile(disk, directory, names[0]), await openFile(disk, directory, names[1])] as const;
    const file = new PromiseFile(files, best?.seq ?? 0, promises);
    await file.update({});
    await file.update({});
    await disk.syncDirectory(directory);
    return file;
  }

  get promises(): Promises {
    return this.#promises;
  }

  /** Durable when it resolves. Updates are written in the order of the calls. */
  update(change: Partial<Promises>): Promise<void> {
    this.#promises = { ...this.#promises, ...change };
    const { promises } = this;
    const written = this.#writing.then(() => this.#write(promises));
    this.#writing = written.catch(() => undefined);
    return written;
  }

  async close(): Promise<void> {
    await this.#writing;
    await Promise.all(this.#files.map((file) => file.close()));
  }

  async #write(promises: Promises): Promise<void> {
    this.#seq += 1;
    const file = this.#files[this.#seq % 2 === 0 ? 0 : 1];
    await file.write(encodeCopy({ seq: this.#seq, promises }), 0, fileBytes, 0);
    await file.datasync();
  }
}

async function readBest(disk: Disk, directory: string): Promise<{ best: Copy | undefined; damaged: number }> {
  let best: Copy | undefined;
  let damaged = 0;
  for (const name of names) {
    const bytes = await readFileIfThere(disk, join(directory, name));
    if (bytes === undefined) continue;
    const copy = decodeCopy(bytes);
    if (copy === undefined) damaged += 1;
    else if (best === undefined || copy.seq > best.seq) best = copy;
  }
  return { best, damaged };
}

function encodeCopy(copy: Copy): Uint8Array {
  const text = Buffer.from(JSON.stringify(copy));
  if (text.length > fileBytes - headBytes)
    throw new Error(`the promise record has ${text.length} bytes, the limit is ${fileBytes - headBytes}`);
  const bytes = Buffer.alloc(fileBytes);
  bytes.writeUInt32BE(crc32(text), 0);
  bytes.writeUInt32BE(text.length, 4);
  text.copy(bytes, headBytes);
  return bytes;
}

function decodeCopy(bytes: Buffer): Copy | undefined {
  if (bytes.length < headBytes) return undefined;
  const end = headBytes + bytes.readUInt32BE(4);
  if (end > bytes.length) return undefined;
  const text = bytes.subarray(headBytes, end);
  if (crc32(text) !== bytes.readUInt32BE(0)) return undefined;
  const copy = JSON.parse(text.toString()) as Copy;
  const { term, vote, quarantinedUpTo } = copy.promises.hardState;
  return { ...copy, promises: { ...copy.promises, hardState: { term, vote, quarantinedUpTo } } };
}

async function openFile(disk: Disk, directory: string, name: string): Promise<DiskFile> {
  const path = join(directory, name);
  return await disk.open(path, 'r+').catch(() => disk.open(path, 'w+', 0o600));
}

async function readFileIfThere(disk: Disk, path: string): Promise<Buffer | undefined> {
  try {
    const file = await disk.open(path, 'r');
    try {
      return await file.readFile();
    } finally {
      await file.close();
    }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}
