import { isCopyNamespace, type Namespace, resources, standbyAnnotations } from '@berth/api';
import { copyNamespacePrefix } from '@berth/api/stack';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey } from '../stored/resource-key.ts';
import type { AdmissionRequest, AdmissionStep } from './admission-step.ts';

/** Whether the object is in the namespace of a copy. The name spares the other writes a read. */
export async function isInCopy({ name: { namespace = '' }, reader }: AdmissionRequest): Promise<boolean> {
  if (!namespace.startsWith(copyNamespacePrefix)) return false;
  const kv = await reader.get(storageKey(resources.namespaces, { name: namespace }));
  return isCopyNamespace(kv && decodeStored<Namespace>(kv));
}

/** Removes the request for a standby copy from the claims of a copy, because it would take the space of another node. */
export const claimsOfCopies: AdmissionStep = {
  name: 'claims-of-copies',
  appliesTo: ({ resource }, operation) =>
    resource === resources.persistentVolumeClaims.resource && operation !== 'delete',
  async complete(draft, request) {
    const all = Object.entries(draft.metadata.annotations ?? {});
    const kept = all.filter(([key]) => !standbyAnnotations.includes(key));
    if (kept.length < all.length && (await isInCopy(request)))
      draft.metadata = { ...draft.metadata, annotations: Object.fromEntries(kept) };
  },
};
