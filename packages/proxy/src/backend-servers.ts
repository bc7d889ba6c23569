import type { ProxyEndpoint } from '@berth/api';

/** The endpoints that the node has chosen for a Service port. */
export interface ChosenEndpoints {
  readonly preferred: readonly ProxyEndpoint[];
  /** Used while all preferred endpoints refuse connections, and for requests whose cookie names one of them. */
  readonly fallback: readonly ProxyEndpoint[];
}

export interface PlannedServer extends ProxyEndpoint {
  /** Absent if the backend treats all its servers alike. */
  readonly tier?: keyof ChosenEndpoints;
}

/**
 * By server name. No runtime command turns a server into a backup, so the tier is part of the name, and an endpoint
 * that changes its tier gets a new server.
 */
export function plannedServers(
  chosen: ChosenEndpoints,
  { hasTiers }: { readonly hasTiers: boolean },
): ReadonlyMap<string, PlannedServer> {
  const servers = new Map<string, PlannedServer>();
  for (const tier of ['preferred', 'fallback'] as const)
    for (const endpoint of chosen[tier].filter(isUsable)) {
      const name = `${endpoint.pod}_${endpoint.address}_${endpoint.port}`;
      if (hasTiers && chosen.fallback.length > 0) servers.set(`${name}_${tier}`, { ...endpoint, tier });
      else servers.set(name, endpoint);
    }
  return servers;
}

/** The address and the server's own options. A higher weight spreads the hashed keys more evenly. */
export function serverText({ family, address, port, tier }: PlannedServer, id: number | undefined): string {
  const words = [`${family === 'IPv6' ? 'ipv6@' : ''}${address}:${port}`];
  if (id !== undefined) words.push(`id ${id} weight 10`);
  // With a port of its own, the check only connects, also if the server uses TLS.
  if (tier !== undefined) words.push(tier === 'fallback' ? 'backup' : `check port ${port} ${checkOptions}`);
  return words.join(' ');
}

/**
 * A retry reaches a backup only when the other servers are down, so one failed connection marks a server down. The
 * checks only have to bring it back, and are rare while it is up.
 */
const checkOptions = 'observe layer4 error-limit 1 on-error mark-down inter 1m fastinter 1s downinter 1s rise 1 fall 1';

function isUsable({ address, port, pod }: ProxyEndpoint): boolean {
  const isAddress = /^(?:\d{1,3}(?:\.\d{1,3}){3}|[0-9a-f]*:[0-9a-f:]+)$/.test(address);
  return isAddress && Number.isInteger(port) && port > 0 && port < 65_536 && /^[a-z0-9.-]{0,253}$/.test(pod);
}
