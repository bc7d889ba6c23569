import { isFinalPhase, type PersistentVolumeClaim, type Pod, resources, type Stored } from '@berth/api';
import type { ObjectCache } from '@berth/registry';

/**
 * A pod that has the claim: it has a node, and its containers are not known to have ended. The pod of a silent node still has it: its
 * containers may be writing.
 */
export function claimHolder(
  cache: Pick<ObjectCache, 'of'>,
  { metadata: { name, namespace } }: Stored<PersistentVolumeClaim>,
  asking?: string,
): Stored<Pod> | undefined {
  return cache
    .of(resources.pods)
    .by('claim', `${namespace}/${name}`)
    .find((pod) => pod.metadata.uid !== asking && holdsClaims(pod));
}

export function holdsClaims({ spec, status }: Pod): boolean {
  return (spec.nodeName ?? '') !== '' && !isFinalPhase(status?.phase);
}
