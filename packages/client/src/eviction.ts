import type { JsonClient, Pod, Stored } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { cordonHoldersAnnotation } from '@berth/api/maintenance';

/** A cordon without listed holders belongs to the user, so it outlasts the node's maintenances. */
export async function cordon(client: JsonClient, name: string): Promise<void> {
  await client.json({
    method: 'PATCH',
    path: `/api/v1/nodes/${encodeURIComponent(name)}`,
    contentType: 'application/merge-patch+json',
    body: {
      metadata: { annotations: { [cordonHoldersAnnotation]: null } },
      spec: { unschedulable: true },
    },
  });
}

/** The pods that a drain evicts: all except those of DaemonSets. */
export async function podsToMove(client: JsonClient, nodeName: string): Promise<readonly Stored<Pod>[]> {
  const query = { fieldSelector: `spec.nodeName=${nodeName}` };
  const { items } = await client.json<{ readonly items: readonly Stored<Pod>[] }>({ path: '/api/v1/pods', query });
  return items.filter(
    ({ metadata }) =>
      metadata.ownerReferences?.some(({ controller, kind }) => controller && kind === 'DaemonSet') !== true,
  );
}

/** Returns why the eviction is blocked, or undefined if the pod was evicted or no longer exists. */
export async function evict(
  client: JsonClient,
  { metadata: { name, namespace } }: Stored<Pod>,
): Promise<string | undefined> {
  try {
    await client.json({
      method: 'POST',
      path: `/api/v1/namespaces/${namespace}/pods/${name}/eviction`,
      body: { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name, namespace } },
    });
    return undefined;
  } catch (error) {
    if (error instanceof ApiFailure && error.code === 404) return undefined;
    if (error instanceof ApiFailure && error.code === 429) return error.message;
    throw error;
  }
}

/** Whether no controller would recreate the pod. */
export function isUnmanaged({ metadata }: Stored<Pod>): boolean {
  return metadata.ownerReferences?.some(({ controller }) => controller) !== true;
}
