import { writeFileAtomically } from '@berth/world';
import { listNames, makeDirectory, readText, removeFile, writeInPlace } from './agent-files.ts';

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
  makeDirectory: (path) => makeDirectory(path, 0o700),
  list: listNames,
  read: readText,
  write: (path, text) => writeFileAtomically(path, text),
  createEmpty: (path) => writeInPlace(path, new Uint8Array(), 0o600),
  remove: removeFile,
};
