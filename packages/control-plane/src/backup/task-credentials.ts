import type { TLSSocket } from 'node:tls';
import { ApiError, type HostRestore, nodeTaskPath, resources, type Stored, unauthorized } from '@berth/api';
import type { Restore } from '@berth/api/backup';
import type { VolumeTask } from '@berth/restic';
import { messageOf } from '@berth/world';
import type { FastifyInstance } from 'fastify';
import type { Authenticate } from '../authz/access.ts';
import { identityOf } from '../pki/identity.ts';
import type { BackupContext } from './backup-context.ts';
import { withHostRules } from './backup-omissions.ts';
import { admittedBackup, requireHostAccess } from './host-directory-access.ts';
import { admittedSnapshot, localRestoreTask } from './local-tasks.ts';
import { LogAccesses } from './log-access.ts';
import { findTarget } from './opened-target.ts';
import { resticTaskSources } from './restic-task-sources.ts';
import { taskOwner } from './task-owner.ts';

/** Rejects with `Conflict` unless the task is assigned to the node now, and its source allows it. */
export async function taskWithCredentials(context: BackupContext, nodeName: string, id: string): Promise<VolumeTask> {
  const { cache, catchUp } = context.dependencies;
  // A restarted agent finds tasks in its checkpoint that may have been withdrawn since.
  await catchUp();
  for (const { check, claimOf, source } of resticTaskSources)
    for (const object of cache.of(source.kind.resource).list()) {
      const assigned = source.tasks(object).find((each) => each.id === id && each.nodeName === nodeName);
      if (assigned === undefined) continue;
      try {
        check(object, assigned, context);
        const { task } = assigned;
        if (!('repository' in task))
          return await localRestoreTask(context, object as Stored<Restore>, { ...assigned, task });
        const target = context.open(findTarget(cache, task.repository.target), AbortSignal.abort());
        const repository = target.nodeAccess(task.repository.namespace);
        if (task.kind === 'backup')
          return { ...(await admittedBackup(context, task)), repository, target: target.name };
        const { claim = '', namespace = '' } = claimOf(object, assigned) ?? {};
        const copies = (task as { readonly host?: HostRestore }).host?.copies ?? [];
        await requireHostAccess(
          context,
          { claim, namespace },
          copies.map(({ path }) => path),
        );
        const admitted = { ...withHostRules(cache, namespace, task), repository, owner: taskOwner(context, namespace) };
        if (task.kind !== 'stage' || task.log === undefined) return admitted as VolumeTask;
        const intoUid = cache.of(resources.namespaces).get(namespace)?.metadata.uid ?? '';
        const access = { repository: target.nodeAccess(task.repository.namespace, 'log'), intoUid };
        return { ...admitted, log: { ...task.log, access } } as VolumeTask;
      } catch (error) {
        throw new ApiError('Conflict', messageOf(error));
      }
    }
  throw new ApiError('Conflict', `node ${nodeName} has no current task ${JSON.stringify(id)}`);
}

/** Agents store their sections on disk, so they fetch the credentials of a task here and keep them in memory. */
export function nodeTaskRoute(app: FastifyInstance, context: BackupContext, authenticate: Authenticate): void {
  const logs = new LogAccesses(context);
  app.get<{ Params: { readonly task: string } }>(`${nodeTaskPath}:task`, async (request) => {
    const socket = request.raw.socket as TLSSocket;
    const requester = await authenticate({ socket, authorization: request.headers.authorization, path: request.url });
    const identity = requester === undefined ? undefined : identityOf(requester);
    if (identity?.kind !== 'node') throw unauthorized();
    const { task: id } = request.params;
    return (
      (await logs.of(identity.name, id)) ??
      (await admittedSnapshot(context, identity.name, id)) ??
      (await taskWithCredentials(context, identity.name, id))
    );
  });
}
