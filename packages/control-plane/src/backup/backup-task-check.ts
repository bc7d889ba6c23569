import type { AssignedTask, ResticTask, Stored } from '@berth/api';
import type { Backup } from '@berth/api/backup';
import { isInPlace } from '@berth/controllers';
import type { BackupContext } from './backup-context.ts';
import { findWritableTarget } from './opened-target.ts';

/** A node copies only directories that belong to claims of the task's namespace, and only to a target that allows it. */
export function checkBackupTask(
  backup: Stored<Backup>,
  { nodeName, task }: AssignedTask<ResticTask>,
  context: BackupContext,
): void {
  const { cache } = context.dependencies;
  findWritableTarget(cache, backup);
  if (task.kind !== 'backup') return;
  for (const { claim, directory } of task.volumes) {
    const volume = backup.status?.volumes?.find((each) => each.namespace === task.namespace && each.claim === claim);
    if (volume === undefined || !isInPlace(cache, { ...volume, node: nodeName, directory }))
      throw new Error(`the volume of claim ${claim} was moved, restored or deleted before the copy`);
  }
}
