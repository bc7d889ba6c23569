import { parseCidr } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { gatewayOf } from '../network/address-pool.ts';
import { perEntry } from '../network/per-entry.ts';
import type { ClusterZone } from './cluster-zone.ts';

export const dnsPort = 53;

export interface NameServer {
  readonly host: string;
  readonly port: number;
}

/** Reads `ADDRESS`, `IPV4:PORT` or `[IPV6]:PORT`. */
export function parseNameServer(text: string): NameServer {
  const [, ipv6, ipv4, port] = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(text) ?? [];
  return { host: ipv6 ?? ipv4 ?? text, port: Number(port ?? dnsPort) };
}

/**
 * The servers of the longest matching stub domain, else the configured upstream servers. Undefined means the host's.
 */
export function configuredServers(
  settings: agentV1.DnsSettings | undefined,
  name: string,
): readonly string[] | undefined {
  const asked = `.${name.toLowerCase().replace(/\.$/, '')}`;
  const [stub] = (settings?.stubDomains ?? [])
    .filter(({ domain }) => asked.endsWith(`.${domain}`))
    .sort((a, b) => b.domain.length - a.domain.length);
  const servers = stub?.servers ?? settings?.upstreamServers ?? [];
  return servers.length > 0 ? servers : undefined;
}

/** Whether the agents themselves answer DNS at an address. A query that is forwarded there would come back. */
export function isClusterNameServer(address: string, routes: readonly agentV1.NodeRoute[], zone: ClusterZone): boolean {
  const gateways = gatewaysOf(routes);
  const leadsToAgent = ({ endpoints }: agentV1.ServicePort): boolean =>
    endpoints.some(({ ip, port }) => port === dnsPort && gateways.has(ip));
  return (
    gateways.has(address) ||
    zone.servicesAt(address).some(({ clusterIp, ports }) => clusterIp === address && ports.some(leadsToAgent))
  );
}

const gatewaysOf = perEntry((routes: readonly agentV1.NodeRoute[]) => new Set(routes.map((route) => gatewayAt(route))));

const gatewayAt = perEntry(({ podCidr }: agentV1.NodeRoute) => gatewayOf(parseCidr(podCidr)));
