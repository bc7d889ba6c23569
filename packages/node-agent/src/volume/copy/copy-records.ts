import { join } from 'node:path';
import { checkDnsSubdomain } from '@berth/api';
import type { HostCommands } from '../../host/host-commands.ts';
import { readText, removeFile, writeInPlace } from '../files/agent-files.ts';
import type { PodDirectories } from '../pod-directories.ts';

/** `used` is a directory without a record: pods have mounted it, so no copy may overwrite it. */
export type CopyState = 'incomplete' | 'complete' | 'used';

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

export async function copyStateOf(directories: PodDirectories, directory: string): Promise<CopyState> {
  const text = await readText(recordPath(directories, directory));
  return text === undefined ? 'used' : text.startsWith('complete ') ? 'complete' : 'incomplete';
}

export function recordCopyState(
  directories: PodDirectories,
  directory: string,
  state: 'incomplete' | 'used',
): Promise<void> {
  const path = recordPath(directories, directory);
  return state === 'used' ? removeFile(path) : writeInPlace(path, Buffer.from(`${state}\n`), 0o600);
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
  result: CopyResult,
): Promise<void> {
  return writeInPlace(
    recordPath(directories, directory),
    Buffer.from(`complete ${taskId} ${result.isConsistent} ${JSON.stringify(result)}`),
    0o600,
  );
}

export interface FinishedCopy {
  readonly taskId: string;
  readonly result: CopyResult;
  /** False if an earlier release wrote the copy, whose rsync options could damage it. */
  readonly isTrusted: boolean;
}

/** The task that was the last to write the directory, if it has finished. */
export async function finishedCopy(directories: PodDirectories, directory: string): Promise<FinishedCopy | undefined> {
  const [, taskId, isConsistent, ...json] = (await readText(recordPath(directories, directory)))?.split(' ') ?? [];
  if (taskId === undefined) return undefined;
  try {
    return { taskId, result: JSON.parse(json.join(' ')) as CopyResult, isTrusted: true };
  } catch {
    return { taskId, result: { isConsistent: isConsistent === 'true' }, isTrusted: false };
  }
}

function recordPath(directories: PodDirectories, directory: string): string {
  return directories.own(join(copyRecordsPath(directories), directory));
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
