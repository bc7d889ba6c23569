import type { NodeRoute, ServiceEntry } from './generated/berth/agent/v1/agent.ts';

const dnsPort = 53;

/**
 * Replaces `onNodes` with the addresses at which the nodes of `routes` serve each port. `cluster` must include all name
 * servers. Returns the entry itself if no port has `onNodes`.
 */
export function withBalancerIps(
  entry: ServiceEntry,
  routes: readonly NodeRoute[],
  cluster: readonly NodeRoute[] = routes,
): ServiceEntry {
  if (entry.ports.every(({ onNodes }) => onNodes === undefined)) return entry;
  const ready = entry.ports.flatMap(({ endpoints }) => endpoints).filter((endpoint) => endpoint.ready);
  const withEndpoint = new Set(ready.map(({ nodeName }) => nodeName));
  const nodes = routes.filter(
    ({ isExcluded, nodeName }) =>
      !isExcluded && (entry.externalTrafficPolicy !== 'Local' || withEndpoint.has(nodeName)),
  );
  // Otherwise the Service would answer for the public zone while a name server restarts.
  const nameServers = entry.ports.some(({ port }) => port === dnsPort)
    ? cluster.filter((each) => each.isNameServer)
    : [];
  const reserved = new Set(nameServers.map(({ nodeIp, publicIp = nodeIp }) => publicIp));
  // The ports of a range have the same addresses.
  const known = new Map<string, string[]>();
  const ports = entry.ports.map(({ onNodes, ...port }) => {
    const key = `${onNodes} ${port.balancerIps}`;
    if (known.has(key)) return Object.assign(port, { balancerIps: known.get(key) });
    const addresses = nodes.flatMap(({ nodeIp, publicIp = nodeIp }) => {
      if (reserved.has(publicIp) && !port.balancerIps.includes(publicIp)) return [];
      if (onNodes === 'all' || onNodes === publicIp) return [publicIp, nodeIp];
      return onNodes === 'private' ? [nodeIp] : [];
    });
    const balancerIps = [...new Set([...port.balancerIps, ...addresses])];
    known.set(key, balancerIps);
    return { ...port, balancerIps };
  });
  return { ...entry, ports };
}
