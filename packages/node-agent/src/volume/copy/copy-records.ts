import { join } from 'node:path';
import { checkDnsSubdomain } from '@berth/api';
import type { HostCommands } from '../../host/host-commands.ts';
import { readText } from '../files/agent-files.ts';
import type { PodDirectories } from '../pod-directories.ts';
import { recordPath, withRecord, writeRecordFile } from '../records/directory-records.ts';
import { mayOverwrite } from '../records/directory-rules.ts';

/** The directory of the records, as a path on the host. */
export function copyRecordsPath(directories: PodDirectories): string {
  return join(directories.persistent, '.copies');
}

/** The path of a volume's directory on the host. Throws if the name could lead elsewhere. */
export function checkedPath(directories: PodDirectories, directory: string): string {
  const fault = checkDnsSubdomain(directory);
  if (fault !== undefined) throw new Error(`${JSON.stringify(directory)} is not a valid directory name: ${fault}`);
  return directories.persistentVolume(directory);
}

/** Call before a copy changes the directory. Rejects if the directory has a volume's data or an unknown copy. */
export function beginOverwrite(directories: PodDirectories, directory: string, knownMs?: number): Promise<void> {
  return withRecord(directories, directory, async (record) => {
    const path = directories.persistentVolume(directory);
    const cause = record?.state === 'complete' ? 'it is newer than the stored state' : 'pods have used it';
    if (!mayOverwrite(record, knownMs))
      throw new Error(`${path} is not overwritten, because ${cause}: adopt or delete it`);
    await writeRecordFile(recordPath(directories, '.copies', directory), 'incomplete\n');
  });
}

export interface CopyResult {
  readonly isConsistent: boolean;
  readonly inconsistency?: string;
  /** Absent if the volume itself was read. */
  readonly captureId?: string;
  /** The time of the capture, by the clock that also sets the times of the volume's files. */
  readonly capturedMs?: number;
}

export function recordFinished(
  directories: PodDirectories,
  directory: string,
  taskId: string,
  { checkedMs, result }: Pick<FinishedCopy, 'checkedMs' | 'result'>,
): Promise<void> {
  const text = `complete ${taskId} ${result.isConsistent} ${JSON.stringify({ ...result, checkedMs })}`;
  return withRecord(directories, directory, async (record) => {
    if (record?.state !== 'incomplete')
      throw new Error(`the directory ${directory} was removed or used during the copy`);
    await writeRecordFile(recordPath(directories, '.copies', directory), text);
  });
}

export interface FinishedCopy {
  readonly taskId: string;
  readonly result: CopyResult;
  /** When the content of all files was last sent or compared, by this node's clock. */
  readonly checkedMs?: number | undefined;
  /** False if an earlier release wrote the copy, whose rsync options could damage it. */
  readonly isTrusted: boolean;
}

/** The task that was the last to write the directory, if it has finished. */
export async function finishedCopy(directories: PodDirectories, directory: string): Promise<FinishedCopy | undefined> {
  const [, taskId, isConsistent, ...json] =
    (await readText(recordPath(directories, '.copies', directory)))?.split(' ') ?? [];
  if (taskId === undefined) return undefined;
  try {
    const { checkedMs, ...result } = JSON.parse(json.join(' ')) as CopyResult & Pick<FinishedCopy, 'checkedMs'>;
    return { taskId, result, checkedMs, isTrusted: true };
  } catch {
    return { taskId, result: { isConsistent: isConsistent === 'true' }, isTrusted: false };
  }
}

/** The UIDs of the pods for which the directory is mounted. */
export async function podsMounting(
  commands: Pick<HostCommands, 'readMountTable'>,
  directories: PodDirectories,
  directory: string,
): Promise<readonly string[]> {
  const uids = (await commands.readMountTable()).split('\n').flatMap((line) => {
    const [, , , root = '', point = ''] = line.split(' ');
    const [, uid] = /\/pods\/([^/]+)\/volumes\/[^/]+$/.exec(point) ?? [];
    const isOwn = point.replaceAll('\\040', ' ').startsWith(`${directories.inMemory}/`);
    return uid !== undefined && isOwn && root.replace(/\/\/deleted$/, '').endsWith(`/${directory}`) ? [uid] : [];
  });
  return [...new Set(uids)];
}
