import { parseCidr } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { gatewayOf } from '../network/address-pool.ts';
import { perEntry } from '../network/per-entry.ts';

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

/** The addresses at which the agents themselves answer DNS. A query that is forwarded to one of them would come back. */
export function clusterNameServers({
  routes,
  services,
}: Pick<agentV1.NetworkTable, 'routes' | 'services'>): ReadonlySet<string> {
  const gateways = new Set(routes.map((route) => gatewayAt(route)));
  const leadToAgents = services.filter((service) => dnsEndpoints(service).some((ip) => gateways.has(ip)));
  for (const { clusterIp } of leadToAgents) gateways.add(clusterIp);
  return gateways;
}

const gatewayAt = perEntry(({ podCidr }: agentV1.NodeRoute) => gatewayOf(parseCidr(podCidr)));

const dnsEndpoints = perEntry(({ ports }: agentV1.ServiceEntry) =>
  ports.flatMap(({ endpoints }) => endpoints.filter(({ port }) => port === dnsPort).map(({ ip }) => ip)),
);
