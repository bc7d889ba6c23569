import { isResticTask, nodeTaskPath, type ResticTask, resticSupportId, type VolumeTask } from '@berth/api';
import type { TaskFailure } from '@berth/api/backup';
import type { SnapshotTask } from '@berth/api/volume-copy';
import type { ResticError, VolumeTask as TaskWithCredentials } from '@berth/restic';
import { messageOf, type Timers } from '@berth/world';
import type { VolumeTasks } from './backup/volume-tasks.ts';
import type { TaskContext, TaskRunnerOptions } from './concurrency/task-runner.ts';
import { type AdmitServer, clusterRequest, JoinError } from './identity/cluster-request.ts';
import type { KnownServer, NodeIdentity } from './identity/node-identity.ts';
import { checkServerCertificate } from './identity/server-certificate.ts';

const retryMs = 2_000;
/** The task fails when every server has been asked this often without a response. */
const fetchAttemptsMax = 30;

export interface ResticTaskOptions {
  readonly volumeTasks: Pick<VolumeTasks, 'requireReadable' | 'run'>;
  readonly admit?: AdmitServer;
  readonly identity: () => NodeIdentity;
  readonly servers: () => readonly KnownServer[];
}

/** Adds the tasks of backups and restores to those of copies. */
export function withResticTasks(
  options: ResticTaskOptions,
  copies: TaskRunnerOptions<VolumeTask | SnapshotTask>,
): TaskRunnerOptions<VolumeTask | SnapshotTask | ResticTask> {
  return {
    ...copies,
    async run(task, context) {
      const confirm = () => fetchTask(options, context, copies.timers);
      if (isResticTask(task)) return await options.volumeTasks.run(await confirm(), context);
      const parts = task.kind === 'clone' && task.source !== undefined ? (task.parts ?? []) : [];
      const paths = parts.flatMap((part) => ('path' in part ? part.path : []));
      // The server refuses host paths that the snapshot's namespace may not mount.
      if (paths.length > 0) await confirm();
      for (const path of paths) await options.volumeTasks.requireReadable(path);
      return await copies.run(task, context);
    },
    // `VolumeTasks` orders its own tasks.
    resourceOf: (task) => (isResticTask(task) ? JSON.stringify(task) : copies.resourceOf(task)),
    reasonOf,
    report: (reports) => copies.report({ ...reports, [resticSupportId]: { state: 'done' } }),
  };
}

/** The class `ResticError` is not imported, because the agent loads its module only for a backup. */
function reasonOf(error: unknown): TaskFailure | undefined {
  const { failure } = (error ?? {}) as Partial<ResticError>;
  if (failure === 'full') return 'TargetFull';
  return failure === 'no-repository' ? 'NoRepository' : undefined;
}

/** A server confirms that the task is still assigned, so an outdated checkpoint never changes a volume. */
async function fetchTask(
  { admit, identity, servers }: ResticTaskOptions,
  { id, signal }: TaskContext,
  timers: Timers,
): Promise<TaskWithCredentials> {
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
        return task as TaskWithCredentials;
      } catch (error) {
        // An older server responds with 403 or 404, because it does not know the path.
        if (error instanceof JoinError && error.status === 409) throw error;
        failure = error;
      }
    }
    await timers.sleep(retryMs, signal);
  }
  throw new Error(`no server confirmed the task: ${messageOf(failure)}`, { cause: failure });
}
