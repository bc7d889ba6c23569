import type { BackupContext } from '../backup/backup-context.ts';
import { taskWithCredentials } from '../backup/task-credentials.ts';
import type { DirectTasksOptions } from '../volume-copy/direct-tasks.ts';
import { recordVolumeTasks } from '../volume-copy/volume-task-section.ts';
import type { ServerEnvironment } from './server-context.ts';
import type { ServerNodes } from './server-nodes.ts';
import type { ServerState } from './server-state.ts';

/** Follows the tasks of all nodes while this server is the leader. */
export function startNodeTasks(
  { cache, registry, store }: ServerState,
  { feeds }: ServerNodes,
  backups: BackupContext,
  environment: ServerEnvironment,
): Disposable {
  const { log, runOnNode, world } = backups.dependencies;
  const direct: DirectTasksOptions = {
    async run({ id, nodeName }, signal, onProgress) {
      const task = await taskWithCredentials(backups, nodeName, id);
      signal.throwIfAborted();
      return await runOnNode(nodeName, task, signal, onProgress);
    },
    isOnlyTransport: environment.runOnNode !== undefined,
  };
  return recordVolumeTasks({ cache, registry, store, direct, world, log }, feeds.reports);
}
