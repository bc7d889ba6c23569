import { isFinalPhase, type PersistentVolumeClaim, type Pod, resources, type Stored } from '@berth/api';
import type { ObjectCache } from '@berth/registry';

/**
 * A pod that holds the claim: it is scheduled, and is not known to have finished. A pod on an unreachable node still
 * holds it, because its containers may be writing.
 */
export function claimHolder(
  cache: Pick<ObjectCache, 'of'>,
  { metadata: { name, namespace } }: Stored<PersistentVolumeClaim>,
  excludedUid?: string,
): Stored<Pod> | undefined {
  return cache
    .of(resources.pods)
    .by('claim', `${namespace}/${name}`)
    .find((pod) => pod.metadata.uid !== excludedUid && holdsClaims(pod));
}

export function holdsClaims({ spec, status }: Pod): boolean {
  return (spec.nodeName ?? '') !== '' && !isFinalPhase(status?.phase);
}
