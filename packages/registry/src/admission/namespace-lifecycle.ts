import { ApiError, forbidden, type Kind, type Namespace, notFound, resources } from '@berth/api';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey } from '../stored/resource-key.ts';
import type { AdmissionStep } from './admission-step.ts';

/** System namespaces, which cannot be deleted. */
const permanent = new Set(['default', 'kube-system', 'kube-public']);

/**
 * Objects can be created only in namespaces that exist and are not terminating. The transaction is conditional on the
 * namespace being unchanged, so no object appears after the namespace controller's final check.
 */
export const namespaceLifecycle: AdmissionStep = {
  name: 'namespace-lifecycle',
  appliesTo: (kind, operation) => (kind.namespaced ? operation === 'create' : isPermanentKind(kind, operation)),
  async permit({ kind, name: { name, namespace }, additionalOps }) {
    if (namespace === undefined) {
      if (permanent.has(name))
        throw forbidden({ group: '', resource: 'namespaces' }, name, 'this namespace may not be deleted');
      return;
    }
    const key = storageKey(resources.namespaces, { name: namespace });
    const kv = await additionalOps.reader.get(key);
    if (kv === undefined) throw notFound({ group: '', resource: 'namespaces' }, namespace);
    const { metadata, status } = decodeStored<Namespace>(kv);
    if (metadata.deletionTimestamp !== undefined || status?.phase === 'Terminating')
      throw beingTerminated(kind, namespace, name);
    additionalOps.addCondition({ key, target: 'mod', is: '=', revision: kv.modRevision });
    // A lagging server would admit objects without a quota that it has not seen yet. A new revision of the namespace
    // makes the condition above fail for those writes, so they are admitted again on the newest state.
    if (kind.resource === resources.resourceQuotas.resource)
      additionalOps.addOperations({ kind: 'put', key, value: new Uint8Array(kv.value) });
  },
};

function isPermanentKind(kind: Kind, operation: string): boolean {
  return kind.resource === resources.namespaces.resource && operation === 'delete';
}

function beingTerminated(kind: Kind, namespace: string, name: string): ApiError {
  const rejection = forbidden(
    { group: kind.group, resource: kind.plural },
    name,
    `unable to create new content in namespace ${namespace} because it is being terminated`,
  );
  const cause = {
    reason: 'NamespaceTerminating',
    message: `namespace ${namespace} is being terminated`,
    field: 'metadata.namespace',
  };
  return new ApiError('Forbidden', rejection.message, { ...rejection.status.details, causes: [cause] });
}
