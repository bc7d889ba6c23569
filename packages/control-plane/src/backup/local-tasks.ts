import { ApiError, type AssignedTask, type ResticTask } from '@berth/api';
import { type Restore, restoreSourceOf, restoreTaskOf } from '@berth/api/backup';
import { type CloneTask, cloneRecordOf, snapshotResources } from '@berth/api/volume-copy';
import { snapshotFiles } from '@berth/controllers';
import { messageOf } from '@berth/world';
import type { BackupContext } from './backup-context.ts';
import { hostPathRules, withHostRules } from './backup-omissions.ts';
import { requireHostAccess } from './host-directory-access.ts';
import { taskOwner } from './task-owner.ts';

type LocalTask = Exclude<ResticTask, { readonly repository: unknown }>;

/** Completes a step of a Restore that reads no backup. A user has written its source, so each step needs host access. */
export async function localRestoreTask(
  context: BackupContext,
  restore: Restore,
  { id, nodeName, task: assigned }: AssignedTask<LocalTask>,
): Promise<LocalTask> {
  const { namespace = '' } = restore.metadata;
  const task = withHostRules(context.dependencies.cache, namespace, assigned);
  const { name: claim = '' } = restore.status?.claims?.find((each) => restoreTaskOf(restore, each)?.id === id) ?? {};
  const source = restoreSourceOf(restore.spec.claims.find(({ name }) => name === claim)?.source)?.local;
  if (source === undefined) return task;
  const paths = (task.host?.copies ?? []).map(({ path }) => path);
  if (source.kind === 'upload' && paths.length > 0) throw new Error('an upload cannot replace a host directory');
  await requireHostAccess(context, { claim, namespace }, paths);
  if (task.kind !== 'stage-local') return task;
  const owner = taskOwner(context, namespace);
  if (source.kind === 'upload') return { ...task, owner };
  const saved = snapshotFiles(
    { claim, isCopy: source.isCopy, name: source.name, namespace, nodeName, paths },
    context.dependencies.cache,
  );
  if (typeof saved === 'string') throw new Error(saved);
  return { ...task, owner, saved };
}

/** Undefined unless the ID is that of a snapshot on the node. Rejects unless its namespace may mount its host paths. */
export async function admittedSnapshot(
  context: BackupContext,
  nodeName: string,
  id: string,
): Promise<CloneTask | undefined> {
  const { cache, catchUp } = context.dependencies;
  await catchUp();
  const records = cache.of(snapshotResources.contents).list().map(cloneRecordOf);
  const { task } = records.find((each) => each?.id === id && each.nodeName === nodeName) ?? {};
  if (task?.kind !== 'clone') return undefined;
  const { namespace = '' } = task.owner ?? {};
  for (const part of task.parts ?? [])
    if ('path' in part)
      await requireHostAccess(context, { claim: part.claim, namespace }, [part.path]).catch((error: unknown) => {
        throw new ApiError('Conflict', messageOf(error));
      });
  return { ...task, hostRules: hostPathRules(cache, namespace) };
}
