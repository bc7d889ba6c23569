import { isResticTask, nodeTaskPath, type ResticTask, type VolumeTask } from '@berth/api';
import type { TaskFailure } from '@berth/api/backup';
import type { CloneTask, SnapshotTask } from '@berth/api/volume-copy';
import type { ResticError, VolumeTask as TaskWithCredentials } from '@berth/restic';
import { messageOf, type Timers } from '@berth/world';
import type { VolumeTasks } from './backup/volume-tasks.ts';
import type { TaskContext, TaskRunnerOptions } from './concurrency/task-runner.ts';
import { type AdmitServer, clusterRequest, JoinError } from './identity/cluster-request.ts';
import type { KnownServer, NodeIdentity } from './identity/node-identity.ts';
import { checkServerCertificate } from './identity/server-certificate.ts';
import type { InspectedClone } from './volume/capture/volume-clones.ts';

const retryMs = 2_000;
/** The task fails when every server has been asked this often without a response. */
const fetchAttemptsMax = 30;

export interface TaskServers {
  readonly admit?: AdmitServer;
  readonly identity: () => NodeIdentity;
  readonly servers: () => readonly KnownServer[];
}

export interface ResticTaskOptions extends TaskServers {
  readonly volumeTasks: Pick<VolumeTasks, 'snapshotSources' | 'run'>;
}

/** Adds the tasks of backups and restores to those of copies. */
export function withResticTasks(
  options: ResticTaskOptions,
  copies: TaskRunnerOptions<VolumeTask | SnapshotTask>,
): TaskRunnerOptions<VolumeTask | SnapshotTask | ResticTask> {
  return {
    ...copies,
    async run(task, context) {
      if (isResticTask(task))
        return await options.volumeTasks.run(
          await fetchTask<TaskWithCredentials>(options, context, copies.timers),
          context,
        );
      if (task.kind !== 'clone' || task.source === undefined) return await copies.run(task, context);
      const paths = (task.parts ?? []).flatMap((part) => ('path' in part ? part.path : []));
      if (paths.length === 0) return await copies.run(task, context);
      // The server refuses host paths that the snapshot's namespace may not mount.
      const { hostRules } = await fetchTask<CloneTask>(options, context, copies.timers);
      // A release saves its paths before their services have created them.
      const mayBeMissing = task.owner?.isCopy !== true;
      const clone: InspectedClone = {
        ...task,
        hostSources: await options.volumeTasks.snapshotSources(paths, hostRules, { mayBeMissing }),
      };
      return await copies.run(clone, context);
    },
    // `VolumeTasks` orders its own tasks.
    resourceOf: (task) => (isResticTask(task) ? JSON.stringify(task) : copies.resourceOf(task)),
    reasonOf,
    report: (reports) => copies.report(reports),
  };
}

/** The class `ResticError` is not imported, because the agent loads its module only for a backup. */
function reasonOf(error: unknown): TaskFailure | undefined {
  const { failure } = (error ?? {}) as Partial<ResticError>;
  if (failure === 'full') return 'TargetFull';
  return failure === 'no-repository' ? 'NoRepository' : undefined;
}

/** A server confirms that the task is still assigned, so an outdated checkpoint never changes a volume. */
export async function fetchTask<Task>(
  { admit, identity, servers }: TaskServers,
  { id, signal }: Pick<TaskContext, 'id' | 'signal'>,
  timers: Timers,
): Promise<Task> {
  let failure: unknown = new Error('no server is known');
  for (let attempt = 0; attempt < fetchAttemptsMax; attempt++) {
    for (const { apiAddress } of servers()) {
      const { caCertificate: ca, certificate: cert, privateKey: key } = identity();
      try {
        const task: unknown = await clusterRequest({
          server: `https://${apiAddress}`,
          path: nodeTaskPath + encodeURIComponent(id),
          method: 'GET',
          admit,
          trust: { ca, cert, key, checkServerIdentity: (_host, peer) => checkServerCertificate(peer) },
          signal,
        });
        return task as Task;
      } catch (error) {
        if (error instanceof JoinError && error.status === 409) throw error;
        failure = error;
      }
    }
    await timers.sleep(retryMs, signal);
  }
  throw new Error(`no server confirmed the task: ${messageOf(failure)}`, { cause: failure });
}
