import { isFinalPhase, type Pod, podClaims } from '@berth/api';
import type { BackupTarget } from '@berth/api/backup';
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

/** Names the writes that a move would lose, if the cluster of the current context still runs and uses this target. */
export async function formerClusterWarnings(
  { steps }: Addition,
  kubeconfig: string,
  url: string,
): Promise<readonly string[]> {
  const pods = await steps.run('the cluster of the current context is checked for running workloads', (note) =>
    podsOfUser(kubeconfig, url).catch((): undefined => {
      note('no response');
    }),
  );
  if (pods === undefined) return [];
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
async function podsOfUser(kubeconfig: string, url: string): Promise<readonly Pod[] | undefined> {
  using client = new ApiClient(loadKubeconfig(kubeconfig));
  const list = async <T>(path: string): Promise<readonly T[]> =>
    (await client.json<{ items: readonly T[] }>({ path, signal: AbortSignal.timeout(responseTimeoutMs) })).items;
  const targets = await list<BackupTarget>(`${backupApi}/backuptargets`);
  return targets.some(({ spec }) => spec.url === url) ? await list<Pod>('/api/v1/pods') : undefined;
}
