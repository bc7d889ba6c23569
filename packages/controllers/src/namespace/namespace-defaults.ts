import { type ConfigMap, resources, type ServiceAccount, type Stored, sameValue } from '@berth/api';
import type { AnyObject, Controller, NewObject, Plan, ReconcileKey, Resource, View } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import type { ControllerSettings } from '../settings.ts';

/** Gives each namespace the service account that pods use when they name none. */
export const serviceAccountController: Controller = {
  name: 'service-account',
  watches: watchesFor('serviceaccounts', 'default'),
  reconcile(view, key): Plan {
    if (!isActive(view, key) || view.of(resources.serviceAccounts).get(keyOf(key, 'default')) !== undefined)
      return { writes: [] };
    const metadata = { name: 'default', namespace: key };
    const object: NewObject & Partial<ServiceAccount> = { apiVersion: 'v1', kind: 'ServiceAccount', metadata };
    return { writes: [{ kind: 'create', resource: 'serviceaccounts', object }] };
  },
};

const rootCaName = 'kube-root-ca.crt';
const rootCaDescription =
  'Contains a CA bundle that can be used to verify the kube-apiserver when using internal endpoints such as the internal ' +
  'service IP or kubernetes.default.svc. No other usage is guaranteed across distributions of Kubernetes clusters.';

/** Publishes the root CA certificate in each namespace, and restores it if it is modified. */
export function rootCaController(settings: Pick<ControllerSettings, 'rootCaPem'>): Controller {
  const data = { 'ca.crt': settings.rootCaPem };
  return {
    name: 'root-ca',
    watches: watchesFor('configmaps', rootCaName),
    reconcile(view, key): Plan {
      if (!isActive(view, key)) return { writes: [] };
      const existing = view.of(resources.configMaps).get(keyOf(key, rootCaName));
      if (existing === undefined) {
        const annotations = { 'kubernetes.io/description': rootCaDescription };
        const metadata = { name: rootCaName, namespace: key, annotations };
        const object: ConfigMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data };
        return { writes: [{ kind: 'create', resource: 'configmaps', object }] };
      }
      if (isDeleting(existing) || (sameValue(existing.data, data) && existing.binaryData === undefined)) {
        return { writes: [] };
      }
      const { binaryData: _foreign, ...kept } = existing;
      const object: Stored<ConfigMap> = { ...kept, data };
      return { writes: [{ kind: 'update', resource: 'configmaps', object }] };
    },
  };
}

/** Keys are namespace names. Watches the namespaces and the one managed object in each. */
function watchesFor(resource: Resource, name: string): Controller['watches'] {
  const namespaceOf = ({ metadata }: AnyObject): readonly ReconcileKey[] =>
    metadata.name === name && metadata.namespace !== undefined ? [metadata.namespace] : [];
  return [
    { resource: 'namespaces', keys: ({ metadata }) => [metadata.name] },
    { resource, keys: namespaceOf },
  ];
}

function isActive(view: View, namespace: string): boolean {
  const found = view.of(resources.namespaces).get(namespace);
  return found !== undefined && !isDeleting(found);
}
