import { mkdir, open, readdir, readFile, rename, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { getHeapStatistics } from 'node:v8';
import { Level as Database } from 'level';
import { syncDirectory } from '../codec/sync-directory.ts';
import { throwIfDiskFailure } from '../leveldb/disk-failure.ts';
import { checkLevelFiles } from '../leveldb/level-files.ts';
import { PinnedLevelFiles } from '../leveldb/pinned-level-files.ts';

/** The types of `level` omit the methods that only its implementation for Node.js has. */
export type Level = Database<string, Uint8Array> & { compactRange(from: string, to: string): Promise<void> };

const MiB = 1024 * 1024;
const bufferBytesMin = MiB;
const bufferBytesMax = 16 * MiB;
/** The launcher sizes the heap by the machine's memory. This gives 1 MiB for each GiB of it. */
const heapBytesPerBufferByte = 768;

/** An open file. The methods are those of Node's `FileHandle`. */
export interface DiskFile {
  read(into: Uint8Array, offset: number, length: number, position: number): Promise<{ readonly bytesRead: number }>;
  write(bytes: Uint8Array, offset: number, length: number, position: number): Promise<unknown>;
  readFile(): Promise<Buffer>;
  writeFile(text: string): Promise<void>;
  stat(): Promise<{ readonly size: number }>;
  sync(): Promise<void>;
  datasync(): Promise<void>;
  close(): Promise<void>;
}

/**
 * The files and databases of a running member. The cluster simulation replaces it. The file methods are those of
 * `node:fs/promises`. Code that copies or repairs LevelDB's own files uses the real disk.
 */
export interface Disk {
  /** The size of each buffer and cache in front of the disk. A smaller one costs only reads and compactions. */
  bufferBytes(): number;
  open(path: string, flags: 'r' | 'r+' | 'w' | 'w+', mode?: number): Promise<DiskFile>;
  readFile(path: string): Promise<Buffer>;
  writeFile(path: string, text: string): Promise<void>;
  mkdir(path: string, options: { readonly recursive: true; readonly mode?: number }): Promise<unknown>;
  readdir(path: string): Promise<string[]>;
  rename(from: string, to: string): Promise<void>;
  rm(path: string, options: { readonly recursive: true; readonly force?: true }): Promise<void>;
  stat(path: string): Promise<{ readonly size: number }>;
  statfs(path: string): Promise<{ readonly bavail: number; readonly bsize: number; readonly blocks: number }>;
  syncDirectory(path: string): Promise<void>;
  /** Creates the directory if needed. LevelDB's lock rejects a second process. */
  openLevel(directory: string, options?: { readonly writeBufferSize: number }): Promise<Level>;
  readonly checkLevelFiles: typeof checkLevelFiles;
  pinLevelFiles(directory: string): Promise<PinnedLevelFiles>;
}

export const realDisk: Disk = {
  bufferBytes() {
    const bytes = Math.floor(getHeapStatistics().heap_size_limit / heapBytesPerBufferByte);
    return Math.min(bufferBytesMax, Math.max(bufferBytesMin, bytes));
  },
  open,
  readFile,
  writeFile,
  mkdir,
  readdir,
  rename,
  rm,
  stat,
  statfs,
  syncDirectory,
  async openLevel(directory, options) {
    const cacheSize = realDisk.bufferBytes() >> 1;
    const level = new Database<string, Uint8Array>(directory, {
      keyEncoding: 'utf8',
      valueEncoding: 'view',
      cacheSize,
      ...options,
    });
    await level.open().catch((error: unknown) => {
      // Its message does not name the cause.
      throwIfDiskFailure(error);
      throw error;
    });
    return level as Level;
  },
  checkLevelFiles,
  pinLevelFiles: (directory) => PinnedLevelFiles.open(directory),
};
