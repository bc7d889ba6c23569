import { join } from 'node:path';
import type { ResticHost } from '@berth/restic';
import { messageOf, type World } from '@berth/world';
import type { AgentOptions } from './agent-options.ts';
import type { DataArchive } from './archive/data-archive.ts';
import { recoverFromTarget } from './archive/stored-recovery.ts';
import { isOnOtherDisk } from './backup/disk-identity.ts';
import type { RunningPod } from './backup/volume-tasks.ts';
import { VolumeTasks } from './backup/volume-tasks.ts';
import type { Log } from './logging/log.ts';
import { serversOf } from './node-copy-data.ts';
import type { NodeWork } from './node-work.ts';
import { isMember, isRunningMember } from './pod-model/observed-container.ts';
import { DirectoryQuota } from './volume/directory-quota.ts';
import { parseMountTable } from './volume/mount-table.ts';

interface BackupContext {
  readonly archive: DataArchive;
  readonly restic: ResticHost;
  readonly work: NodeWork;
  readonly world: World;
  readonly log: Log;
}

export function resticHost(
  { dataDir, machinePid, runtimeDir }: AgentOptions,
  { host }: NodeWork,
  world: World,
): ResticHost {
  const command = ['nsenter', '--target', String(machinePid), '--mount', '--'];
  return {
    world,
    temporaryDirectory: join(runtimeDir, 'backup'),
    cacheDirectory: join(dataDir, 'backup-cache'),
    ...(machinePid !== undefined && { enter: { command, filePrefix: host.commands.filePrefix } }),
  };
}

/** Backs up and restores the volumes of this node. */
export function openVolumeTasks(context: BackupContext): VolumeTasks {
  const { archive, log, restic, work, world } = context;
  const { commands, directories } = work.host;
  const quota = new DirectoryQuota(commands);
  const removeTree = (path: string) => work.storage.access.run('remove', path);
  const disks = {
    mounts: async () => parseMountTable(await commands.readMountTable()),
    realPath: async (path: string) => (await commands.runOnHost('readlink', ['-f', path])).trimEnd(),
  };
  return new VolumeTasks({
    captures: work.captures,
    space: work.storage.space,
    commands,
    directories,
    disk: work.storage.disk,
    runningPods: () => runningPods(work),
    mounts: disks.mounts,
    servers: { serversOf: (pod) => serversOf(work, pod), timers: world.timers },
    isOnOtherDisk: (target, path) => isOnOtherDisk(disks, target, path),
    removeTree,
    sync: (path) => commands.runOnHost('sync', ['-f', path]),
    applyQuota: (path) =>
      quota
        .includeFiles(path)
        .catch((error: unknown) =>
          log.warn({ path, error: messageOf(error) }, 'restored files do not count against the quota'),
        ),
    ...{ archive, restic },
    recoverLog: (staged) => recoverFromTarget({ directories, removeTree, world }, staged),
  });
}

function runningPods({ containers, podManager }: NodeWork): readonly RunningPod[] {
  return podManager.pods().flatMap((pod) => {
    const running = containers
      .ofPod(pod.metadata.uid ?? '')
      .filter(isMember)
      .filter(isRunningMember);
    return running.length === 0 ? [] : [{ pod }];
  });
}
