import { join } from 'node:path';
import { ContainerCgroups } from '../cgroup/container-cgroups.ts';
import type { HostCommands } from '../host/host-commands.ts';
import { hostRecordFiles } from '../host/record-files.ts';
import { HostFreezer } from './host-freezer.ts';

export function pausedDirectoryIn(runtimeDir: string): string {
  return join(runtimeDir, 'paused');
}

/**
 * Thaws the containers that an earlier agent has left paused. Call it before the first request to the engine, which may
 * be waiting for one of them. The records stay, and `PodSuspension` retries and reports what fails here.
 */
export async function thawLeftoverPauses(commands: HostCommands, runtimeDir: string): Promise<void> {
  const freezer = new HostFreezer(new ContainerCgroups({ commands }));
  const containerIds = await hostRecordFiles.list(pausedDirectoryIn(runtimeDir));
  await Promise.allSettled(containerIds.map((id) => freezer.thaw(id)));
}
