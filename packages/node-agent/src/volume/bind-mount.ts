import type { BindMount } from '../engine/container-spec.ts';
import { makeMountTarget } from './files/agent-files.ts';
import type { SubPath } from './files/sub-path.ts';
import type { VolumeAccess } from './files/volume-operations.ts';
import type { MountTool } from './mount-tool.ts';
import type { PodDirectories } from './pod-directories.ts';

/** What the agent needs to work with the volumes of this machine. */
export interface VolumeTools {
  readonly directories: PodDirectories;
  readonly mounts: MountTool;
  readonly access: VolumeAccess;
}

/**
 * Mounts a volume, or a path inside it, at `target`. It mounts the open descriptor, so neither `mount` nor the engine
 * resolves a path that a pod can change.
 */
export function bindMount(
  { access, directories, mounts }: VolumeTools,
  source: SubPath,
  target: string,
  propagation: BindMount['propagation'],
): Promise<void> {
  return access.run('pin', directories.own(source.root), source, async (file) => {
    await makeMountTarget(directories.own(target), file);
    await mounts.mountOpen(file.path, target, propagation);
  });
}
