import { basename, dirname } from 'node:path';
import type { Disk, DiskFile } from '@berth/store';
import type { SeededRandom } from '@berth/world';
import type { SimProcess } from './host.ts';
import { LevelContent, type LevelIo, simulatedLevel } from './level.ts';

class FileContent {
  bytes: Buffer = Buffer.alloc(0);
  synced: Buffer = this.bytes;

  write(data: Uint8Array, position: number): void {
    const bytes = Buffer.alloc(Math.max(this.bytes.length, position + data.length));
    bytes.set(this.bytes);
    bytes.set(data, position);
    this.bytes = bytes;
  }
}

const accessMs = 0.1;
const blockBytes = 4096;
const blocks = 2 ** 22;

/**
 * The disk of a server. A power loss drops or tears the unsynced content of files, and drops unsynced LevelDB batches.
 * Changes of directories are durable at once.
 */
export class SimDisk {
  readonly #random: SeededRandom;
  readonly #syncMs: number;
  readonly #entries = new Map<string, FileContent | LevelContent | 'directory'>();
  /** Added to every sync. */
  extraSyncMs = 0;
  /** The free space is below the store's reserve. */
  isFull = false;

  constructor(random: SeededRandom, syncMs: number) {
    this.#random = random;
    this.#syncMs = syncMs;
  }

  losePower(): void {
    const random = this.#random;
    for (const entry of this.#entries.values()) {
      if (entry instanceof LevelContent) entry.loseBatches(random.between(0, entry.unsyncedBatches));
      if (!(entry instanceof FileContent) || entry.bytes === entry.synced) continue;
      const kept = random.pick([0, random.between(0, entry.bytes.length), entry.bytes.length]);
      entry.bytes = Buffer.concat([entry.bytes.subarray(0, kept), entry.synced.subarray(kept)]);
      entry.synced = entry.bytes;
    }
  }

  /** The disk as one process sees it. */
  openedBy(process: SimProcess): Disk {
    const io = this.#ioOf(process);
    const { read } = io;
    const entries = this.#entries;
    return {
      open: (path, flags) => read(() => fileOf(flags[0] === 'w' ? this.#create(path) : this.#file(path), io)),
      readFile: (path) => read(() => this.#file(path).bytes),
      writeFile: (path, text) => read(() => this.#create(path).write(Buffer.from(text), 0)),
      mkdir: (path) => read(() => entries.has(path) || entries.set(path, 'directory')),
      readdir: (path) => read(() => [...entries.keys()].flatMap((at) => (dirname(at) === path ? [basename(at)] : []))),
      rename: (from, to) => read(() => this.#move(from, to)),
      rm: (path) => read(() => this.#move(path, undefined)),
      stat: (path) => read(() => ({ size: this.#file(path).bytes.length })),
      statfs: () => read(() => ({ bsize: blockBytes, blocks, bavail: this.isFull ? 2 ** 12 : blocks / 2 })),
      syncDirectory: () => io.write(nothing, nothing),
      bufferBytes: () => 16 * 1024 * 1024,
      openLevel: (path) => read(() => simulatedLevel(path, this.#level(path), io)),
      checkLevelFiles: () => read(() => ({ journals: { kind: 'whole' }, damage: undefined })),
      // The store then sends its snapshots as records.
      pinLevelFiles: () => Promise.reject(new Error('a simulated database has no files')),
    };
  }

  #ioOf(process: SimProcess): LevelIo {
    const random = this.#random;
    return {
      read: (work) => process.later(accessMs * (1 + random.fraction()), work),
      write: (apply, sync) => {
        // A process that is killed during a write may or may not have handed it to the kernel.
        const isEarly = process.isAlive && random.chance(0.5);
        if (isEarly) apply();
        const durationMs = sync === undefined ? accessMs : this.#syncMs + this.extraSyncMs;
        return process.later(durationMs * (0.5 + random.fraction()), () => {
          if (!isEarly) apply();
          sync?.();
        });
      },
    };
  }

  #file(path: string): FileContent {
    const entry = this.#entries.get(path);
    if (entry instanceof FileContent) return entry;
    throw Object.assign(new Error(`ENOENT: no such file or directory, open '${path}'`), { code: 'ENOENT' });
  }

  #create(path: string): FileContent {
    const file = new FileContent();
    this.#entries.set(path, file);
    return file;
  }

  #level(path: string): LevelContent {
    const entry = this.#entries.get(path);
    const content = entry instanceof LevelContent ? entry : new LevelContent();
    this.#entries.set(path, content);
    return content;
  }

  #move(from: string, to: string | undefined): void {
    for (const [path, entry] of [...this.#entries]) {
      if (path !== from && !path.startsWith(`${from}/`)) continue;
      this.#entries.delete(path);
      if (to !== undefined) this.#entries.set(to + path.slice(from.length), entry);
    }
  }
}

function nothing(): void {}

function fileOf(file: FileContent, io: LevelIo): DiskFile {
  const sync = (): Promise<void> =>
    io.write(nothing, () => {
      file.synced = file.bytes;
    });
  return {
    read: (into, offset, length, position) =>
      io.read(() => ({ bytesRead: file.bytes.subarray(position, position + length).copy(into, offset) })),
    write: (bytes, offset, length, position) =>
      io.write(() => file.write(bytes.subarray(offset, offset + length), position), undefined),
    readFile: () => io.read(() => file.bytes),
    writeFile: (text) => io.write(() => file.write(Buffer.from(text), 0), undefined),
    stat: () => io.read(() => ({ size: file.bytes.length })),
    sync,
    datasync: sync,
    close: async () => undefined,
  };
}
