import { type ConfigMap, frontProxyName, type Role, resources, sameValue } from '@berth/api';
import type { Controller, Plan, Write } from '../controller.ts';
import { keyOf } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import type { ControllerSettings } from '../settings.ts';

const { configMaps, namespaces, roles } = resources;
const namespace = 'kube-system';
const name = 'extension-apiserver-authentication';
const readerName = `${name}-reader`;

/**
 * Publishes the ConfigMap that extension API servers use to authenticate the cluster's servers and clients, and a Role
 * that can read it.
 */
export function extensionAuthenticationController({ rootCaPem }: Pick<ControllerSettings, 'rootCaPem'>): Controller {
  const data = {
    'client-ca-file': rootCaPem,
    'requestheader-client-ca-file': rootCaPem,
    'requestheader-allowed-names': JSON.stringify([frontProxyName]),
    'requestheader-username-headers': '["X-Remote-User"]',
    'requestheader-uid-headers': '["X-Remote-Uid"]',
    'requestheader-group-headers': '["X-Remote-Group"]',
    'requestheader-extra-headers-prefix': '["X-Remote-Extra-"]',
  };
  return {
    name: 'extension-authentication',
    watches: [
      { resource: namespaces.resource, keys: ({ metadata }) => (metadata.name === namespace ? [namespace] : []) },
      watch(configMaps.resource, name),
      watch(roles.resource, readerName),
    ],
    reconcile(view): Plan {
      const systemNamespace = view.of(namespaces).get(namespace);
      if (systemNamespace === undefined || isDeleting(systemNamespace)) return { writes: [] };
      const writes: Write[] = [];
      const found = view.of(configMaps).get(keyOf(namespace, name));
      const metadata = { name, namespace };
      if (found === undefined) {
        const object: ConfigMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata, data };
        writes.push({ kind: 'create', resource: configMaps.resource, object });
      } else if (!isDeleting(found) && !sameValue({ ...found.data, ...data }, found.data)) {
        const object = { ...found, data: { ...found.data, ...data } };
        writes.push({ kind: 'update', resource: configMaps.resource, object });
      }
      if (view.of(roles).get(keyOf(namespace, readerName)) === undefined)
        writes.push({ kind: 'create', resource: roles.resource, object: reader });
      return { writes };
    },
  };
}

const reader: Role = {
  apiVersion: 'rbac.authorization.k8s.io/v1',
  kind: 'Role',
  metadata: { name: readerName, namespace, labels: { 'kubernetes.io/bootstrapping': 'rbac-defaults' } },
  rules: [{ apiGroups: [''], resources: ['configmaps'], resourceNames: [name], verbs: ['get', 'list', 'watch'] }],
};

function watch(resource: string, wanted: string): Controller['watches'][number] {
  return {
    resource,
    keys: ({ metadata }) => (metadata.name === wanted && metadata.namespace === namespace ? [namespace] : []),
  };
}
