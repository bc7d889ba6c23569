import { type PersistentVolumeClaim, type Pod, podClaims, resources, type Stored } from '@berth/api';
import type { View } from '../controller.ts';
import { keyOf } from '../object-key.ts';

/** Which pods may use a claim at the same time: pods on any node, pods on one node, or a single pod. */
export type ClaimSharing = 'everywhere' | 'one-node' | 'one-pod';

export function claimSharing({ spec }: PersistentVolumeClaim): ClaimSharing {
  const modes = spec?.accessModes ?? [];
  if (modes.includes('ReadWriteOncePod')) return 'one-pod';
  return modes.includes('ReadWriteMany') || modes.includes('ReadOnlyMany') ? 'everywhere' : 'one-node';
}

/** Whether a pod uses a claim that does not allow concurrent writers on other nodes. */
export function usesExclusiveClaim(pod: Stored<Pod>, view: View): boolean {
  return podClaims(pod).some(({ name }) => {
    const claim = view.of(resources.persistentVolumeClaims).get(keyOf(pod.metadata.namespace, name));
    return claim !== undefined && claimSharing(claim) !== 'everywhere';
  });
}
