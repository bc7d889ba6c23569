import type { PersistentVolumeClaim, Pod } from '@berth/api';
import { anonymousVolumeAnnotation, behavesAsDocker, volumeNameAnnotation } from '@berth/api/stack';
import { makeDirectory } from './agent-files.ts';
import { OpenPath } from './open-path.ts';

/**
 * The mode of a new volume's directory: in Kubernetes every user may write to it, and in Docker only root. The claim
 * that replaces a local directory is no Docker volume, and stays writable because that directory may have been.
 */
export function newVolumeMode({ metadata }: Pod, claim?: PersistentVolumeClaim): number {
  const { annotations = {} } = claim?.metadata ?? {};
  const isDockerVolume = !claim || (annotations[volumeNameAnnotation] ?? annotations[anonymousVolumeAnnotation]);
  return behavesAsDocker(metadata) && isDockerVolume ? 0o755 : 0o777;
}

/**
 * Creates a directory, by default a world-writable one. An existing one keeps its owner and mode. Safe to repeat after
 * an interruption.
 */
export async function makeOpenDirectory(path: string, group: number | undefined, mode = 0o777): Promise<void> {
  // Mode 0 shows the next agent that the directory is not finished.
  await makeDirectory(path, 0);
  await using directory = await OpenPath.trusted(path);
  if (((await directory.stat()).mode & 0o777) !== 0) return;
  await (group === undefined ? directory.chmod(mode) : openToAll(directory, group));
}

/** Every user may write, and new files belong to the group. */
export async function openToAll(directory: OpenPath, group: number | undefined): Promise<void> {
  if (group !== undefined) await directory.chown(0, group);
  await directory.chmod(group === undefined ? 0o777 : 0o2777);
}
