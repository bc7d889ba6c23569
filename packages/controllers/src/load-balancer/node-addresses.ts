import {
  balancingAddress,
  type EndpointSlice,
  isNameServer,
  isPrivateRange,
  type Node,
  networkSettingsKey,
  type PublishedAddresses,
  publicDnsPort,
  publishedAddresses,
  publishedNodes,
  resources,
  type Service,
  type Stored,
} from '@berth/api';
import { findCondition } from '../conditions.ts';
import type { View } from '../controller.ts';
import { compareText } from '../object-key.ts';
import { dnsZone } from '../routes/inputs/route-inputs.ts';

export interface NodeAddresses {
  /** The nodes that can currently serve a load balancer, by name. */
  readonly serving: ReadonlyMap<string, PublishedAddresses>;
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
    return own === undefined || !isReady ? [] : [[node.metadata.name, own] as const];
  });
  const nameServers = dnsZone(view) === undefined ? [] : nodes.filter(isNameServer);
  return {
    serving: new Map(serving),
    ofNameServers: new Set(nameServers.map((node) => publishedAddresses(node)?.ipv4)),
  };
}

/** `localTo` holds the slices of a Service that is served only by nodes with one of its endpoints. */
export function ingressAddresses(
  { spec: { loadBalancerIP: requested = '', ports = [] } }: Service,
  { ofNameServers, serving }: NodeAddresses,
  localTo: readonly EndpointSlice[] | undefined,
): readonly string[] {
  const names = localTo === undefined ? [...serving.keys()] : servingNodes(localTo);
  // Otherwise the Service would answer for the public zone while a name server restarts.
  const usesDnsPort = ports.some(({ port }) => port === publicDnsPort);
  const nodes = names
    .flatMap((name) => serving.get(name) ?? [])
    .filter(({ ipv4 }) => !usesDnsPort || !ofNameServers.has(ipv4));
  if (nodes.some(({ internal, ipv4 }) => requested === internal || requested === ipv4)) return [requested];
  // A Service that asks for a private address must not become public while that node is down.
  const field = isPrivateRange(requested) ? 'internal' : 'ipv4';
  return [...new Set(nodes.map((node) => node[field]))].sort(compareText);
}

export function servingNodes(slices: readonly EndpointSlice[]): readonly string[] {
  return slices.flatMap(({ endpoints = [] }) =>
    endpoints.flatMap(({ nodeName, conditions }) =>
      nodeName === undefined || conditions?.ready === false ? [] : [nodeName],
    ),
  );
}
