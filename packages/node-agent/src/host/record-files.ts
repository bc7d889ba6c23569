import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { writeFileAtomically } from '@berth/world';
import { undefinedIfMissing } from './missing-file.ts';

/** The small files that an agent shares with its watchdogs and its successors. A missing file is not an error. */
export interface RecordFiles {
  makeDirectory(path: string): Promise<unknown>;
  list(directory: string): Promise<readonly string[]>;
  read(path: string): Promise<string | undefined>;
  /** Replaces the file atomically. */
  write(path: string, text: string): Promise<void>;
  createEmpty(path: string): Promise<void>;
  remove(path: string): Promise<void>;
}

export const hostRecordFiles: RecordFiles = {
  makeDirectory: (path) => mkdir(path, { recursive: true, mode: 0o700 }),
  list: async (directory) => (await readdir(directory).catch(undefinedIfMissing)) ?? [],
  read: (path) => readFile(path, 'utf8').catch(undefinedIfMissing),
  write: (path, text) => writeFileAtomically(path, text),
  createEmpty: (path) => writeFile(path, ''),
  remove: (path) => rm(path, { force: true }),
};
