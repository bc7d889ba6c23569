import type { ApiObject, AssignedTask, ResticTask, Stored, TaskSource } from '@berth/api';
import { type Backup, type Restore, restoreTaskOf, restoreTaskSource } from '@berth/api/backup';
import { backupTaskSource } from '@berth/controllers';
import type { BackupContext } from './backup-context.ts';
import { checkBackupTask } from './backup-task-check.ts';
import { checkRestoreTask } from './restore-task-check.ts';

export interface ResticTaskSource<T extends ApiObject = ApiObject> {
  readonly source: TaskSource<T, ResticTask>;
  /**
   * Throws unless the object may have this task. It runs before a node starts the task, because tasks come from a
   * status, which a role in the namespace may allow users to write.
   */
  check(object: Stored<T>, assigned: AssignedTask<ResticTask>, context: BackupContext): void;
  /** The claim whose files a task restores. */
  claimOf(
    object: T,
    assigned: AssignedTask<ResticTask>,
  ): { readonly namespace: string; readonly claim: string } | undefined;
}

const backups: ResticTaskSource<Backup> = {
  source: backupTaskSource,
  check: checkBackupTask,
  claimOf: ({ status }, { task }) =>
    status?.volumes?.find(
      ({ namespace, snapshot }) =>
        task.kind === 'verify' && namespace === task.repository.namespace && snapshot === task.snapshot,
    ),
};

const restores: ResticTaskSource<Restore> = {
  source: restoreTaskSource,
  check: checkRestoreTask,
  claimOf(restore, { id }) {
    const found = restore.status?.claims?.find((each) => restoreTaskOf(restore, each)?.id === id);
    return found && { namespace: restore.metadata.namespace ?? '', claim: found.name };
  },
};

export const resticTaskSources: readonly ResticTaskSource[] = [backups, restores];
