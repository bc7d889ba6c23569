import { isFinalPhase, type Pod, podClaims } from '@berth/api';
import type { BackupTarget } from '@berth/api/backup';
import { noneIfForbidden } from '@berth/api/basics';
import { stackLabel } from '@berth/api/stack';
import { backupApi } from '../backup/targets.ts';
import { ApiClient } from '../client/api-client.ts';
import { loadKubeconfig } from '../client/kubeconfig.ts';
import { typed } from '../installation.ts';
import type { Addition } from './machine-addition.ts';

/** A cluster that takes longer to respond counts as lost. */
const responseTimeoutMs = 10_000;

/** A command for the stack that an object belongs to. Undefined for other objects. */
export function stackCommandOf(verb: string, { labels, namespace }: Pod['metadata']): string | undefined {
  const stack = labels?.[stackLabel];
  return stack && `${typed.berth} stack ${verb} ${stack}${namespace === stack ? '' : ` -n ${namespace}`}`;
}

/** The original of a restored cluster, as it is now. */
export interface FormerCluster {
  readonly pods: readonly Pod[];
  /** Each is `admin/NAME` or `user/NAME`. */
  readonly revoked: readonly string[];
}

/** The cluster of the current context, if it still responds and uses this target. */
export async function formerCluster(
  { steps }: Addition,
  kubeconfig: string,
  url: string,
): Promise<FormerCluster | undefined> {
  return await steps.run('the cluster of the current context is checked for running workloads', (note) =>
    stateOfUser(kubeconfig, url).catch((): undefined => {
      note('no response');
    }),
  );
}

/** Names the writes that a move would lose. */
export function moveWarnings({ pods }: FormerCluster): readonly string[] {
  const writers = pods.filter((pod) => !isFinalPhase(pod.status?.phase) && podClaims(pod).length > 0);
  if (writers.length === 0)
    return [
      'The cluster of the current context responds, and runs no pod with a volume. For a move, the backup must be newer than the stop of its workloads.',
    ];
  const remedies = writers.map(
    ({ metadata }) =>
      stackCommandOf('stop', metadata) ?? `stop the workload of the pod ${metadata.namespace}/${metadata.name}`,
  );
  return [
    'Warning: the cluster of the current context still runs pods with volumes. To move it without losing their writes, first do this, and then repeat the command:',
    ...[...new Set(remedies), `${typed.berth} backup create`].map((line) => `  ${line}`),
  ];
}

/** Undefined if the cluster does not use the target. */
async function stateOfUser(kubeconfig: string, url: string): Promise<FormerCluster | undefined> {
  using client = new ApiClient(loadKubeconfig(kubeconfig));
  const list = async <T>(path: string): Promise<readonly T[]> =>
    (await client.json<{ items: readonly T[] }>({ path, signal: AbortSignal.timeout(responseTimeoutMs) })).items;
  const targets = await list<BackupTarget>(`${backupApi}/backuptargets`);
  if (!targets.some(({ spec }) => spec.url === url)) return undefined;
  const revoked: string[] = [];
  for (const kind of ['admin', 'user'])
    for (const { name, state } of await list<Record<'name' | 'state', string>>(`/berth/v1/${kind}s`).catch(
      noneIfForbidden,
    ))
      if (state === 'revoked') revoked.push(`${kind}/${name}`);
  return { pods: await list<Pod>('/api/v1/pods'), revoked };
}
