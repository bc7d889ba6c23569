import type { ProxyEndpoint } from '@berth/api/ingress';
import { type PreviewHeader, parsePreviewHeader } from '@berth/api/rollout';
import { hexOf } from './config-text.ts';
import { serverWeights } from './server-weights.ts';

type Tier = 'preferred' | 'fallback';

/** The endpoints that the node has chosen for a Service port. */
export interface ChosenEndpoints {
  readonly preferred: readonly ProxyEndpoint[];
  /** Used while all preferred endpoints refuse connections, and for requests whose cookie names one of them. */
  readonly fallback: readonly ProxyEndpoint[];
  /** During a canary: the same endpoints by revision, with their fractions of the traffic. */
  readonly parts?: readonly (Pick<ChosenEndpoints, Tier> & { readonly fraction: number })[];
  /** They get the requests that have their preview header. */
  readonly previews?: readonly ProxyEndpoint[];
}

export interface PlannedServer extends ProxyEndpoint {
  /** Absent if the backend treats all its servers alike. */
  readonly tier?: Tier;
  /** Only during a canary. */
  readonly weight?: number;
  /** The server exists only for the requests with this header. */
  readonly header?: PreviewHeader;
}

/** Identifies the servers of a canary in the running proxy, also when no plan has them any more. */
export const canarySuffix = '_canary';

/**
 * By server name. No runtime command turns a server into a backup, so the tier is part of the name, and an endpoint
 * that changes its tier gets a new server.
 */
export function plannedServers(
  chosen: ChosenEndpoints,
  { hasTiers }: { readonly hasTiers: boolean },
): ReadonlyMap<string, PlannedServer> {
  const servers = new Map<string, PlannedServer>();
  const parts = chosen.parts?.map(({ fraction, preferred, fallback }) => ({
    fraction,
    endpoints: hasTiers ? preferred : [...preferred, ...fallback],
  }));
  const weights = parts && serverWeights(parts);
  for (const tier of ['preferred', 'fallback'] as const)
    for (const endpoint of chosen[tier].filter(isUsable)) {
      const name = `${endpoint.pod}_${endpoint.address}_${endpoint.port}`;
      // With tiers, a canary would get all requests while the near stable servers are marked down.
      if (weights !== undefined)
        servers.set(endpoint.share === undefined ? name : name + canarySuffix, {
          ...endpoint,
          weight: weights.get(endpoint) ?? 0,
        });
      else if (hasTiers && chosen.fallback.length > 0) servers.set(`${name}_${tier}`, { ...endpoint, tier });
      else servers.set(name, endpoint);
    }
  return servers;
}

/** The configuration of each route repeats them, so further pods and headers of a Service get no previews. */
const previewServersMax = 16;

/**
 * By server name, which contains the header. The rule of a preview stays in the running configuration, and ends when its
 * server is disabled, so an abort needs no reload.
 */
export function previewServers({ previews = [] }: ChosenEndpoints): ReadonlyMap<string, PlannedServer> {
  const byHeader = Map.groupBy(previews.filter(isUsable), ({ preview = '' }) => preview);
  const each = Math.max(1, Math.floor(previewServersMax / byHeader.size));
  const servers = [...byHeader].flatMap(([text, endpoints]) => {
    const header = parsePreviewHeader(text);
    if (header === undefined) return [];
    return endpoints
      .slice(0, each)
      .map(
        (endpoint) =>
          [
            `${endpoint.pod}_${endpoint.address}_${endpoint.port}_${hexOf(text)}`,
            { ...endpoint, header, weight: 0 },
          ] as const,
      );
  });
  return new Map(servers.slice(0, previewServersMax));
}

/**
 * HAProxy chooses the server after the access rules, and skips the rule of a disabled one. A server that a rule names
 * directly could not be deleted. A preview neither follows a sticky cookie nor sets one.
 */
export function previewRules(server: string, { header }: PlannedServer): readonly string[] {
  if (header === undefined) return [];
  const condition = `if { req.fhdr(${header.name}),hex -m str ${hexOf(header.value)} }`;
  return [`ignore-persist ${condition}`, `use-server %[str(${server})] ${condition}`];
}

/** A higher weight spreads the hashed keys more evenly. */
export function weightOf({ weight }: PlannedServer, id: number | undefined): number {
  return weight ?? (id === undefined ? 1 : 10);
}

/** The address and the server's own options. */
export function serverText(server: PlannedServer, id: number | undefined): string {
  const { family, address, port, tier } = server;
  const words = [`${family === 'IPv6' ? 'ipv6@' : ''}${address}:${port}`];
  if (id !== undefined) words.push(`id ${id}`);
  if (weightOf(server, id) !== 1) words.push(`weight ${weightOf(server, id)}`);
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
