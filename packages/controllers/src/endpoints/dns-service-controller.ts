import { resources, type Service } from '@berth/api';
import type { Controller, NewObject, Plan } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';
import { isDeleting } from '../ownership.ts';
import type { ControllerSettings } from '../settings.ts';

const namespace = 'kube-system';
const name = 'kube-dns';
const key = keyOf(namespace, name);
/** With a longer prefix, the range has no tenth address or is too small to reserve it. */
const prefixMax = 27;

/**
 * Creates the Service `kube-dns`, by which programs such as nginx name the cluster's DNS server. It has no selector: every node answers its
 * address itself. An existing Service of this name is left as it is, so that a cluster can run its own DNS server behind it.
 */
export function dnsServiceController({ serviceCidr }: Pick<ControllerSettings, 'serviceCidr'>): Controller {
  return {
    name: 'dns-service',
    watches: [
      { resource: 'namespaces', keys: ({ metadata }) => (metadata.name === namespace ? [key] : []) },
      { resource: 'services', keys: (service) => (objectKey(service) === key ? [key] : []) },
    ],
    reconcile(view): Plan {
      const systemNamespace = view.of(resources.namespaces).get(namespace);
      const services = view.of(resources.services);
      if (systemNamespace === undefined || isDeleting(systemNamespace) || services.get(key) !== undefined)
        return { writes: [] };
      const clusterIP = usualAddress(serviceCidr);
      const isFree = clusterIP !== undefined && !services.list().some(({ spec }) => spec.clusterIP === clusterIP);
      const object: NewObject & Pick<Service, 'spec'> = {
        apiVersion: 'v1',
        kind: 'Service',
        metadata: { name, namespace, labels: { 'k8s-app': name, 'kubernetes.io/cluster-service': 'true' } },
        spec: {
          ...(isFree ? { clusterIP } : {}),
          ports: [
            { name: 'dns', protocol: 'UDP', port: 53, targetPort: 53 },
            { name: 'dns-tcp', protocol: 'TCP', port: 53, targetPort: 53 },
          ],
        },
      };
      return { writes: [{ kind: 'create', resource: 'services', object }] };
    },
  };
}

/** The tenth address of the service range, as kubeadm chooses it. */
function usualAddress(serviceCidr: string): string | undefined {
  const [, network, last, prefix] = /^(\d+\.\d+\.\d+)\.(\d+)\/(\d+)$/.exec(serviceCidr) ?? [];
  return Number(prefix) <= prefixMax ? `${network}.${Number(last) + 10}` : undefined;
}
