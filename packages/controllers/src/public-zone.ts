import {
  balancingAddress,
  ingressPorts,
  isPrivateRange,
  type Node,
  publishedAddresses,
  type Stored,
  zoneLabel,
} from '@berth/api';
import {
  addressesInZone,
  isNameServer,
  type PublicProxy,
  type PublicZone,
  proxyNodes,
  proxyStatusOf,
  servingProxyOf,
  zoneServers,
} from '@berth/api/ingress';
import { drainingSince } from '@berth/api/maintenance';
import type { View } from './controller.ts';
import { claimState } from './load-balancer/balancer-claims.ts';
import { balancerOf } from './load-balancer/balancers.ts';
import { nodesForClients } from './load-balancer/node-addresses.ts';
import { compareText } from './object-key.ts';
import { proxyServices } from './proxy/proxy-services.ts';
import { dnsZone } from './routes/inputs/route-inputs.ts';
import { defaultTarget } from './routes/table/zone-hosts.ts';

/** These limit the checks of a name server. Further proxies are in no answer. */
const proxiesPerSiteMax = 8;
const proxiesMax = 256;
const checkedPortsMax = 4;

/** Reads the record of holders instead of the statuses, which are empty while the servers reach no node. */
export function publicZone(view: Pick<View, 'of'>, name: string): PublicZone {
  const [nodes, state] = [nodesForClients(view), claimState(view)];
  const servers = zoneServers(name, nodes);
  const targets: Record<string, PublicZone['targets'][string]> = {};
  const ports: number[] = [];
  const services = [...proxyServices(view)].sort(([left = ''], [right = '']) => compareText(left, right));
  for (const [target = defaultTarget, service] of services) {
    const { holder } = balancerOf(service, state.gateways);
    const { loadBalancerIP: requested = '', ports: own = [] } = service.spec;
    const held = own.map(({ port }) => port).filter((port) => state.recorded[`${port}.TCP`] === holder);
    const isAtOneNode = held.length > 0 && (state.nodeIps.has(requested) || isPrivateRange(requested));
    const address = isAtOneNode ? requested : state.addresses.get(holder);
    if (held.length > 0 && !isAtOneNode) {
      targets[target] = 'proxies';
      ports.push(...held);
    } else if (address !== undefined && (servers.isPrivate || !isPrivateRange(address))) targets[target] = { address };
  }
  // Ports 80 and 443 come first, so that no team can displace them.
  ports.sort((left, right) => Number(ingressPorts.includes(right)) - Number(ingressPorts.includes(left)));
  return {
    kind: 'zone',
    name,
    ...servers,
    targets,
    sites: [...new Set(nodes.flatMap(({ metadata }) => metadata.labels?.[zoneLabel] || []))].sort(),
    ports: ports.slice(0, checkedPortsMax),
    proxies: offeredProxies(nodes, servers),
  };
}

/** Drained nodes are left out while another proxy is ready. */
function offeredProxies(nodes: readonly Stored<Node>[], zone: Pick<PublicZone, 'isPrivate'>): readonly PublicProxy[] {
  const all = proxyNodes(nodes);
  const staying = proxiesOf(
    all.filter((node) => drainingSince(node) === undefined),
    zone,
  );
  return staying.some(({ isReady }) => isReady) ? staying : proxiesOf(all, zone);
}

/** Whether public DNS is on, and leaves out this node although its proxy serves. */
export function isWithdrawn(view: Pick<View, 'of'>, nodeName: string): boolean {
  const name = dnsZone(view);
  if (name === undefined) return false;
  const nodes = nodesForClients(view);
  const zone = zoneServers(name, nodes);
  const isOwn = ({ isReady, node }: PublicProxy): boolean => isReady && node === nodeName;
  return proxiesOf(proxyNodes(nodes), zone).some(isOwn) && !offeredProxies(nodes, zone).some(isOwn);
}

/** Nodes that are not ready stay, because a site without a server can still serve clients. */
function proxiesOf(nodes: readonly Stored<Node>[], zone: Pick<PublicZone, 'isPrivate'>): readonly PublicProxy[] {
  const all = nodes.flatMap((node) => {
    const [own, addresses] = [publishedAddresses(node), addressesInZone(node, zone)];
    if (!own || addresses.length === 0 || !balancingAddress(node) || proxyStatusOf(node)?.state !== 'ready') return [];
    const [{ labels, name }, isReady] = [node.metadata, servingProxyOf(node) !== undefined];
    const proxy = {
      node: name,
      site: labels?.[zoneLabel] ?? '',
      isReady,
      internal: own.internal,
      ipv4: own.ipv4,
      addresses,
    };
    return { proxy, order: `${Number(!isReady)} ${Number(!isNameServer(node))} ${name}` };
  });
  const ordered = all.sort((left, right) => compareText(left.order, right.order)).map(({ proxy }) => proxy);
  const sites = [...Map.groupBy(ordered, ({ site }) => site).values()];
  return Array.from({ length: proxiesPerSiteMax }, (_, at) => sites.flatMap((own) => own[at] ?? []))
    .flat()
    .slice(0, proxiesMax);
}
