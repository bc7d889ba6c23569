import type { PublicProxy } from '@berth/api/ingress';
import { chooseEndpoints, type Reach } from '../network/endpoint-choice.ts';

/** What a name server knows by itself. */
export interface SiteConditions {
  readonly ownNode: string;
  /** The agent has a session with a server that reaches the leader, so the zone is complete. */
  readonly hasContact: boolean;
  readonly reach: Reach;
  /** The nodes whose proxies pass their checks. */
  readonly liveProxies: ReadonlySet<string>;
  /** Without contact: the Services, as `namespace/name`, that have no reachable endpoint. */
  readonly lostServices: ReadonlySet<string>;
}

export interface ProxyWish {
  readonly family: 'A' | 'AAAA';
  /** The topology zone to prefer. Default: that of the name server. */
  readonly site?: string | undefined;
  /** The name server's own site cannot serve the host. */
  readonly avoidsOwnSite?: boolean;
}

/**
 * The addresses of the live proxies in the preferred site, else in the nearest one. If none is alive, those of all other
 * nodes: their checks may have failed in the network, but that of the own proxy has not.
 */
export function chooseAddresses(
  proxies: readonly PublicProxy[],
  { hasContact, liveProxies, ownNode, reach }: SiteConditions,
  { avoidsOwnSite = false, family, site }: ProxyWish,
): readonly string[] {
  const isRemote = (proxy: PublicProxy): boolean => proxy.site !== reach.zone || reach.unreachableNodes.has(proxy.node);
  const usable = avoidsOwnSite ? preferring(proxies, isRemote) : proxies;
  const live = usable.filter(({ node }) => liveProxies.has(node));
  // A proxy that has lost its servers may have outdated routes.
  const current = hasContact ? preferring(live, ({ isReady }) => isReady) : live;
  const others = preferring(usable, ({ node }) => node !== ownNode);
  const endpoints = (live.length > 0 ? current : others).flatMap(({ addresses, site: zone }) =>
    addresses.filter((ip) => familyOf(ip) === family).map((ip) => ({ ip, zone, forZones: [zone] })),
  );
  const chosen =
    live.length > 0
      ? chooseEndpoints({ endpoints: preferring(endpoints, ({ zone }) => zone === site) }, reach).preferred
      : endpoints;
  return [...new Set(chosen.map(({ ip }) => ip))];
}

export function familyOf(address: string): ProxyWish['family'] {
  return address.includes(':') ? 'AAAA' : 'A';
}

function preferring<T>(items: readonly T[], isPreferred: (item: T) => boolean): readonly T[] {
  return items.some(isPreferred) ? items.filter(isPreferred) : items;
}
