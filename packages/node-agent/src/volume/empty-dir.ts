import { mkdir } from 'node:fs/promises';
import { type EmptyDirVolumeSource, wholeAmount } from '@berth/api';
import type { MountTool } from './mount-tool.ts';
import { makeOpenFolder, openToAll } from './open-folder.ts';
import type { PodFolders } from './pod-folders.ts';

export interface EmptyDirPlace {
  readonly folders: PodFolders;
  readonly mounts: MountTool;
  /** On the machine. */
  readonly path: string;
  readonly group: number | undefined;
}

/** Makes the volume unless it exists; what is in it stays. */
export async function makeEmptyDir(place: EmptyDirPlace, source: EmptyDirVolumeSource): Promise<void> {
  const { folders, mounts, path, group } = place;
  const own = folders.own(path);
  if (source.medium !== 'Memory') return await makeOpenFolder(own, group);
  await mkdir(own, { recursive: true });
  if (await mounts.isMounted(path)) return;
  const size = source.sizeLimit === undefined ? undefined : wholeAmount(source.sizeLimit);
  await mounts.mountMemory(path, size === undefined || size === 0 ? undefined : size);
  await openToAll(own, group);
}
