import { type EmptyDirVolumeSource, wholeAmount } from '@berth/api';
import { makeDirectory } from './files/agent-files.ts';
import { makeOpenDirectory, openToAll } from './files/open-directory.ts';
import { OpenPath } from './files/open-path.ts';
import type { MountTool } from './mount-tool.ts';
import type { PodDirectories } from './pod-directories.ts';

export interface EmptyDirTarget {
  readonly directories: PodDirectories;
  readonly mounts: MountTool;
  /** The path on the host. */
  readonly path: string;
  readonly group: number | undefined;
  /** Of a directory on disk that has no group. */
  readonly mode?: number;
}

/** Creates the volume unless it exists. Its contents are kept. */
export async function makeEmptyDir(place: EmptyDirTarget, source: EmptyDirVolumeSource): Promise<void> {
  const { directories, mounts, path, group, mode } = place;
  const own = directories.own(path);
  if (source.medium === undefined) return await makeOpenDirectory(own, group, mode);
  if (source.medium !== 'Memory')
    throw new Error(`unknown storage medium "${source.medium}": expected "Memory" or no value`);
  await makeDirectory(own);
  if (await mounts.isMounted(path)) return;
  const size = source.sizeLimit === undefined ? undefined : wholeAmount(source.sizeLimit);
  await mounts.mountMemory(path, size === undefined || size === 0 ? undefined : size);
  await using mounted = await OpenPath.trusted(own);
  await openToAll(mounted, group);
}
