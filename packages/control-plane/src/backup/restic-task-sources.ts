import {
  type ApiObject,
  type AssignedTask,
  type ResticTask,
  restoreTaskSource,
  type Stored,
  type TaskSource,
} from '@berth/api';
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
}

export const resticTaskSources: readonly ResticTaskSource[] = [
  { source: backupTaskSource, check: checkBackupTask },
  { source: restoreTaskSource, check: checkRestoreTask },
];
