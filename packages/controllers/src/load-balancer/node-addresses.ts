import {
  balancingAddress,
  type EndpointSlice,
  isPrivateRange,
  type Node,
  networkSettingsKey,
  type PublishedAddresses,
  publishedAddresses,
  publishedNodes,
  resources,
  type Service,
  type Stored,
  zoneLabel,
} from '@berth/api';
import { isNameServer, publicDnsPort } from '@berth/api/ingress';
import { drainingSince } from '@berth/api/maintenance';
import { findCondition } from '../conditions.ts';
import type { View } from '../controller.ts';
import { compareText } from '../object-key.ts';
import { dnsZone } from '../routes/inputs/route-inputs.ts';

/** The most addresses in a status. The other nodes serve the Service too. */
const listedAddressesMax = 16;
/** Each address repeats all ports. Beyond this many in total, a status lists fewer addresses. */
const listedPortsMax = 16_000;

/** At least two, because a single address can mean that only its node serves. */
function addressesToList({ spec }: Service): number {
  return Math.max(2, Math.min(listedAddressesMax, Math.floor(listedPortsMax / (spec.ports?.length ?? 1))));
}

interface ServingNode extends PublishedAddresses {
  readonly zone: string;
  readonly isDraining: boolean;
  readonly isPublic: boolean;
}

export interface NodeAddresses {
  /** The nodes that can currently serve a load balancer, by name. */
  readonly serving: ReadonlyMap<string, ServingNode>;
  /** The addresses at which port 53 belongs to public DNS. */
  readonly ofNameServers: ReadonlySet<string | undefined>;
}

/** All nodes, with only the addresses that load balancers and public DNS may use. */
export function nodesForClients(view: Pick<View, 'of'>): readonly Stored<Node>[] {
  return publishedNodes(view.of(resources.nodes).list(), view.of(resources.configMaps).get(networkSettingsKey));
}

export function nodeAddresses(view: Pick<View, 'of'>): NodeAddresses {
  const nodes = nodesForClients(view);
  const serving = nodes.flatMap((node) => {
    const own = balancingAddress(node) === undefined ? undefined : publishedAddresses(node);
    const isReady = findCondition(node.status?.conditions, 'Ready')?.status === 'True';
    if (own === undefined || !isReady) return [];
    const { labels, name } = node.metadata;
    const [isDraining, isPublic] = [drainingSince(node) !== undefined, !isPrivateRange(own.ipv4)];
    return [[name, { ...own, zone: labels?.[zoneLabel] ?? '', isDraining, isPublic }] as const];
  });
  const nameServers = dnsZone(view) === undefined ? [] : nodes.filter(isNameServer);
  return {
    serving: new Map(serving),
    ofNameServers: new Set(nameServers.map((node) => publishedAddresses(node)?.ipv4)),
  };
}

/** `localTo` holds the slices of a Service that is served only by nodes with one of its endpoints. */
export function ingressAddresses(
  service: Service,
  { ofNameServers, serving }: NodeAddresses,
  localTo: readonly EndpointSlice[] | undefined,
): readonly string[] {
  const { loadBalancerIP: requested = '', ports = [] } = service.spec;
  const names = localTo === undefined ? [...serving.keys()] : servingNodes(localTo);
  // Otherwise the Service would answer for the public zone while a name server restarts.
  const usesDnsPort = ports.some(({ port }) => port === publicDnsPort);
  const nodes = names
    .flatMap((name) => serving.get(name) ?? [])
    .filter(({ ipv4 }) => !usesDnsPort || !ofNameServers.has(ipv4));
  if (nodes.some(({ internal, ipv4 }) => requested === internal || requested === ipv4)) return [requested];
  // A Service that asks for a private address must not become public while that node is down.
  const field = isPrivateRange(requested) ? 'internal' : 'ipv4';
  const byAddress = Map.groupBy(nodes, (node) => node[field]);
  if (byAddress.size <= addressesToList(service)) return [...byAddress.keys()].sort(compareText);
  const listed = new Set(service.status?.loadBalancer?.ingress?.map(({ ip }) => ip));
  return rankedAddresses(byAddress, listed).slice(0, addressesToList(service)).sort(compareText);
}

/** In order of importance: public addresses, nodes without a drain, an even spread over zones, and no change. */
function rankedAddresses(
  byAddress: ReadonlyMap<string, readonly ServingNode[]>,
  listed: ReadonlySet<string | undefined>,
): string[] {
  const counts = new Map<string, number>();
  return [...byAddress]
    .sort(([left], [right]) => Number(listed.has(right)) - Number(listed.has(left)) || compareText(left, right))
    .map(([address, nodes]) => {
      const tier = 2 * Number(!nodes[0]?.isPublic) + Number(nodes.every(({ isDraining }) => isDraining));
      const group = `${tier} ${nodes[0]?.zone}`;
      const rank = counts.get(group) ?? 0;
      counts.set(group, rank + 1);
      return { address, tier, rank };
    })
    .sort((left, right) => left.tier - right.tier || left.rank - right.rank)
    .map(({ address }) => address);
}

export function servingNodes(slices: readonly EndpointSlice[]): readonly string[] {
  return slices.flatMap(({ endpoints = [] }) =>
    endpoints.flatMap(({ nodeName, conditions }) =>
      nodeName === undefined || conditions?.ready === false ? [] : [nodeName],
    ),
  );
}
