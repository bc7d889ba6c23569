import { resources } from '@berth/api';
import type { Controller, Plan } from '../controller.ts';

/** Those that Kubernetes has from the start. */
const systemNamespaces: readonly string[] = ['default', 'kube-node-lease', 'kube-public', 'kube-system'];

/** Creates the namespaces that every client expects, and creates them again if they are deleted. */
export const systemNamespacesController: Controller = {
  name: 'system-namespaces',
  watches: [
    {
      resource: 'namespaces',
      keys: ({ metadata }) => (systemNamespaces.includes(metadata.name) ? [metadata.name] : []),
    },
  ],
  initialKeys: systemNamespaces,
  reconcile(view, key): Plan {
    if (view.of(resources.namespaces).get(key) !== undefined) return { writes: [] };
    const object = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: key } };
    return { writes: [{ kind: 'create', resource: 'namespaces', object }] };
  },
};
