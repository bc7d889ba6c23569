import { proxyNodes, proxyStatusOf, resources, servingProxyOf } from '@berth/api';
import { findCondition } from '../conditions.ts';
import type { View } from '../controller.ts';
import { listenPortOf, proxyServices } from './proxy-services.ts';

export interface ProxyAddresses {
  /** Empty until a proxy listens. */
  readonly addresses: readonly string[];
  /** Why the addresses are missing or incomplete, if that needs the user's attention. */
  readonly problem?: string;
}

/** Where clients reach a Gateway (`namespace/name`) or, for undefined, the Ingresses. Reads Services and Nodes. */
export function proxyAddresses(view: Pick<View, 'of'>, gateway: string | undefined): ProxyAddresses {
  const service = proxyServices(view).get(gateway);
  const all = view.of(resources.nodes).list();
  const nodes = proxyNodes(all);
  if (service === undefined) return { addresses: [] };
  if (nodes.length === 0 && all.length > 0)
    return { addresses: [], problem: 'No node runs the ingress proxy: all have the label berth.dev/ingress=false' };
  const [failure] = nodes.flatMap((node) => {
    const status = proxyStatusOf(node);
    return status?.state === 'failed' ? [{ problem: `On node ${node.metadata.name}, ${status.message}` }] : [];
  });
  const ports = new Set((service.spec.ports ?? []).map(listenPortOf));
  if (!nodes.some((node) => servingProxyOf(node)?.ports.some((port) => ports.has(port))))
    return { addresses: [], ...failure };
  const external = (service.status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []);
  const taken = findCondition(service.status?.conditions, 'LoadBalancerPortsError');
  if (taken?.status !== 'True') return { addresses: external, ...failure };
  const { name, namespace } = service.metadata;
  // All listeners of a Gateway must work at its address. An Ingress is useful with one of its two ports.
  const addresses = gateway === undefined && external.length > 0 ? external : [service.spec.clusterIP ?? ''];
  const port = /\d+/.exec(taken.message ?? '')?.[0];
  const problem = `Port ${port} of the nodes belongs to another Service. That port is served only at the cluster IP and the node ports of Service ${namespace}/${name}`;
  return { addresses, ...(failure ?? { problem }) };
}
