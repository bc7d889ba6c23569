import {
  allNodeAddresses,
  balancingAddress,
  isIpv4,
  isNodeReady,
  isPrivateRange,
  type Node,
  publicAddressOf,
  publishedAddresses,
  resources,
  type Service,
} from '@berth/api';
import { proxyNodeLabel, proxyNodes, proxyStatusOf, servingProxyOf } from '@berth/api/ingress';
import { drainingSince } from '@berth/api/maintenance';
import { findCondition } from '../conditions.ts';
import type { View } from '../controller.ts';
import { oncePerVersion } from '../watch-filters.ts';
import { gatewayAnnotation, listenPortOf, proxyServices } from './proxy-services.ts';

export interface ProxyAddresses {
  /** Empty until a proxy listens. */
  readonly addresses: readonly string[];
  /** Why the addresses are missing or incomplete, if that needs the user's attention. */
  readonly problem?: string;
  /** The ports of the nodes that the proxy did not get. */
  readonly lostPorts?: readonly number[];
}

/** What the endpoints of the proxies, and the status of routes and Entrances, depend on. */
export function proxyInputs(node: Node): readonly unknown[] {
  return [
    [node.metadata.labels?.[proxyNodeLabel], proxyStatusOf(node), isNodeReady(node), drainingSince(node)],
    [node.spec.podCIDR, node.status?.addresses, publicAddressOf(node), balancingAddress(node)],
  ];
}

const knownAddresses = oncePerVersion((all: readonly Node[]) =>
  oncePerVersion((service: Service) => addressesOf(service, all)),
);

/** Where clients reach the frontends with this `gateway`. Reads Services and Nodes. */
export function proxyAddresses(view: Pick<View, 'of'>, gateway: string | undefined): ProxyAddresses {
  const service = proxyServices(view).get(gateway);
  return service === undefined ? { addresses: [] } : knownAddresses(view.of(resources.nodes).list())(service);
}

function addressesOf(service: Service, all: readonly Node[]): ProxyAddresses {
  const gateway = service.metadata.annotations?.[gatewayAnnotation];
  const nodes = proxyNodes(all);
  if (nodes.length === 0 && all.length > 0)
    return { addresses: [], problem: 'No node runs the ingress proxy: all have the label berth.dev/ingress=false' };
  const [failure] = nodes.flatMap((node) => {
    const status = proxyStatusOf(node);
    return status?.state === 'failed' ? [{ problem: `On node ${node.metadata.name}, ${status.message}` }] : [];
  });
  const ports = new Set((service.spec.ports ?? []).map(listenPortOf));
  const serving = nodes.filter((node) => servingProxyOf(node)?.ports.some((port) => ports.has(port)));
  if (serving.length === 0) return { addresses: [], ...failure };
  const external = withoutDrained(externalAddresses(service, serving), all, serving);
  const [taken, unplaced, warning] = ['LoadBalancerPortsError', 'LoadBalancerPoolError', 'LoadBalancerWarning'].map(
    (type) => findCondition(service.status?.conditions, type),
  );
  if (unplaced?.status === 'True') return { addresses: [], problem: unplaced.message ?? '', ...failure };
  const notice = warning?.status === 'True' && warning.message;
  if (taken?.status !== 'True') return { addresses: external, ...(notice && { problem: notice }), ...failure };
  const { name, namespace } = service.metadata;
  // All listeners of a Gateway must work at its address. An Ingress is useful with one of its two ports.
  const addresses = gateway?.includes('/') !== true && external.length > 0 ? external : [service.spec.clusterIP ?? ''];
  const held = service.status?.loadBalancer?.ingress?.[0]?.ports?.filter(({ error }) => error === undefined) ?? [];
  const lostPorts = (service.spec.ports ?? [])
    .map(({ port }) => port)
    .filter((port) => !held.some((each) => each.port === port));
  const problem =
    taken.reason === 'PortNotGranted'
      ? (taken.message ?? taken.reason)
      : `Port ${lostPorts[0]} of the nodes belongs to another Service. That port is served only at the cluster IP and the node ports of Service ${namespace}/${name}; use another port, or an address from a pool`;
  return { addresses, lostPorts, ...(failure ?? { problem }) };
}

/** The addresses of the Service, each followed by the IPv6 addresses of its nodes. A requested address stays alone. */
function externalAddresses({ spec, status }: Service, serving: readonly Node[]): readonly string[] {
  const listed = (status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []);
  if (spec.loadBalancerIP) return listed;
  const dualStack = serving
    .filter((node) => balancingAddress(node) !== undefined)
    .flatMap((node) => publishedAddresses(node) ?? [])
    .flatMap(({ internal, ipv4, ipv6 }) => (ipv6 === undefined ? [] : [internal, ipv4].map((ip) => ({ ip, ipv6 }))));
  const byIp = Map.groupBy(dualStack, ({ ip }) => ip);
  return [...new Set(listed.flatMap((ip) => [ip, ...(byIp.get(ip) ?? []).map(({ ipv6 }) => ipv6).sort()]))];
}

/**
 * Leaves out the addresses that only drained nodes have, if another proxy serves and clients have another address. The
 * nodes still forward them.
 */
function withoutDrained(
  addresses: readonly string[],
  all: readonly Node[],
  serving: readonly Node[],
): readonly string[] {
  const stays = (node: Node): boolean => drainingSince(node) === undefined;
  if (all.every(stays) || !serving.some(stays)) return addresses;
  const drained = allNodeAddresses(all).difference(allNodeAddresses(all.filter(stays)));
  const kept = addresses.filter((address) => !drained.has(address));
  const isPublic = (address: string): boolean => isIpv4(address) && !isPrivateRange(address);
  return kept.some(addresses.some(isPublic) ? isPublic : isIpv4) ? kept : addresses;
}
