import { mkdir, open, readdir, readFile, rename, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { Level as Database } from 'level';
import { syncDirectory } from '../codec/sync-directory.ts';
import { checkLevelFiles } from '../leveldb/level-files.ts';
import { PinnedLevelFiles } from '../leveldb/pinned-level-files.ts';

export type Level = Database<string, Uint8Array>;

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
    const level: Level = new Database(directory, { keyEncoding: 'utf8', valueEncoding: 'view', ...options });
    await level.open();
    return level;
  },
  checkLevelFiles,
  pinLevelFiles: (directory) => PinnedLevelFiles.open(directory),
};
