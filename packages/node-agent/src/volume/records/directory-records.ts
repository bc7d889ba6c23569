import { dirname, join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { isSnapshotDirectory } from '@berth/api/volume-copy';
import { KeyedMutex, writeFileAtomically } from '@berth/world';
import { makeDirectory, readText, removeFileDurably } from '../files/agent-files.ts';
import { ignoring, OpenPath } from '../files/open-path.ts';
import type { PodDirectories } from '../pod-directories.ts';
import { type DataRecord, type DirectoryRecord, isData, unrecorded } from './directory-rules.ts';

// The record of a copy is in `.copies`, and that of data in `.records`, because release 0.2.0 overwrites any directory
// that has a file in `.copies`.

const mutex = new KeyedMutex();

export function recordPath(
  directories: PodDirectories,
  kind: '.claims' | '.copies' | '.records',
  directory: string,
): string {
  return directories.own(join(directories.persistent, kind, directory));
}

/** Undefined if the directory is missing. */
export async function readRecord(directories: PodDirectories, directory: string): Promise<DirectoryRecord | undefined> {
  await using found = await OpenPath.trusted(directories.own(directories.persistentVolume(directory))).catch(
    ignoring('ENOENT', 'ENOTDIR'),
  );
  if ((await found?.stat())?.isDirectory() !== true) return undefined;
  // A snapshot gets its name when it is complete, and is protected like a volume.
  if (isSnapshotDirectory(directory)) return unrecorded;
  const [state, taskId = ''] = (await readText(recordPath(directories, '.copies', directory)))?.split(' ') ?? [];
  if (state !== undefined) return state === 'complete' ? { state, taskId } : { state: 'incomplete' };
  const text = await readText(recordPath(directories, '.records', directory));
  try {
    const record = JSON.parse(text ?? '{}') as DirectoryRecord;
    return isData(record) ? record : unrecorded;
  } catch {
    return unrecorded;
  }
}

/** No other caller decides about the directory while `work` runs. */
export function withRecord<T>(
  directories: PodDirectories,
  directory: string,
  work: (record: DirectoryRecord | undefined) => Promise<T>,
): Promise<T> {
  return mutex.run(
    directories.persistentVolume(directory),
    async () => await work(await readRecord(directories, directory)),
  );
}

/** Stores what `change` returns for an existing directory, and resolves with the record. */
export function updateRecord(
  directories: PodDirectories,
  directory: string,
  change: (record: DirectoryRecord) => DataRecord | undefined,
): Promise<DirectoryRecord | undefined> {
  return withRecord(directories, directory, async (before) => {
    const after = before && change(before);
    if (after === undefined || isDeepStrictEqual(after, before)) return before;
    const path = recordPath(directories, '.records', directory);
    await writeRecordFile(path, JSON.stringify(after)).catch(async (error: NodeJS.ErrnoException) => {
      // Pods must start on a full or read-only disk. A directory without a record counts as used.
      if (error.code === 'ENOSPC' || error.code === 'EDQUOT') await removeFileDurably(path);
      else if (error.code !== 'EROFS') throw error;
    });
    if (!isData(before)) await removeFileDurably(recordPath(directories, '.copies', directory));
    return after;
  });
}

export async function writeRecordFile(path: string, text: string): Promise<void> {
  await makeDirectory(dirname(path));
  await writeFileAtomically(path, text, { durable: true });
}
