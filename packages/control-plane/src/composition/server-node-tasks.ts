import type { BackupContext } from '../backup/backup-context.ts';
import { taskWithCredentials } from '../backup/task-credentials.ts';
import { readServerRecords } from '../cluster/server-records.ts';
import { DirectTasks } from '../earlier-releases/direct-tasks.ts';
import { recordVolumeTasks } from '../volume-copy/volume-task-section.ts';
import type { ServerNodes } from './server-nodes.ts';
import type { ServerState } from './server-state.ts';

/** Follows the tasks of all nodes while this server is the leader. */
export function startNodeTasks(
  { cache, registry, store }: ServerState,
  { feeds }: ServerNodes,
  backups: BackupContext,
): Disposable {
  const { log, runOnNode, world } = backups.dependencies;
  const earlier = new DirectTasks({
    cache,
    serverVersions: async () => (await readServerRecords(store)).map(({ build }) => build?.version),
    async run({ id, nodeName }, signal, onProgress) {
      const task = await taskWithCredentials(backups, nodeName, id);
      signal.throwIfAborted();
      return await runOnNode(nodeName, task, signal, onProgress);
    },
  });
  return recordVolumeTasks({ cache, registry, store, earlier, world, log }, feeds.reports);
}
