import type { ResticTask } from '@berth/api';
import type { OmittedPath } from '@berth/api/backup';
import { messageOf } from '@berth/world';
import { requireHostMounts } from '../authz/host-mounts.ts';
import { type BackupContext, backupWrites } from './backup-context.ts';
import { hostPathRules } from './backup-omissions.ts';

/** Rejects unless a pod of the namespace may mount these paths writable. */
export function requireHostAccess(
  { dependencies }: BackupContext,
  user: Readonly<Record<'claim' | 'namespace', string>>,
  paths: readonly string[],
): Promise<void> {
  return requireHostMounts(dependencies, backupWrites, user, paths);
}

type BackupTask = Extract<ResticTask, { readonly kind: 'backup' }>;

/** The task without the host paths that its namespace may not mount. The node reports these as omitted. */
export async function admittedBackup(context: BackupContext, task: BackupTask): Promise<BackupTask> {
  const { namespace } = task;
  if (task.volumes.every(({ hostPaths }) => hostPaths === undefined)) return task;
  const admitted = task.volumes.map(async (volume) => {
    const { claim, hostPaths } = volume;
    const refusal = (paths: readonly string[]): Promise<string | undefined> =>
      requireHostAccess(context, { claim, namespace }, paths).then(() => undefined, messageOf);
    if (hostPaths === undefined || (await refusal(hostPaths)) === undefined) return volume;
    const refused: OmittedPath[] = [];
    for (const path of hostPaths) {
      const reason = await refusal([path]);
      if (reason !== undefined) refused.push({ path, reason });
    }
    return { ...volume, hostPaths: hostPaths.filter((path) => !refused.some((each) => each.path === path)), refused };
  });
  return {
    ...task,
    volumes: await Promise.all(admitted),
    hostRules: hostPathRules(context.dependencies.cache, namespace),
  };
}
