import type { DnsSettings, NetworkTable, NodeRoute, ServiceEntry } from './generated/berth/agent/v1/agent.ts';
import { entryKey, routeOrder } from './table-changes.ts';

/** The section with the network table. A Service has its `entryKey`, and all other keys begin with `+`. */
export const networkSection = { name: 'network', routePrefix: '+route/', dnsKey: '+dns' } as const;

export type NetworkEntry = ServiceEntry | NodeRoute | DnsSettings;

export function networkEntries({ dns, routes, services }: Omit<NetworkTable, 'version'>): Map<string, NetworkEntry> {
  const entries = new Map<string, NetworkEntry>(services.map((entry) => [entryKey(entry), entry]));
  for (const route of routes) entries.set(networkSection.routePrefix + route.nodeName, route);
  return dns === undefined ? entries : entries.set(networkSection.dnsKey, dns);
}

/** The table with these entries of the section. */
export function tableOfEntries(version: number, entries: ReadonlyMap<string, unknown>): NetworkTable {
  const services: (readonly [string, ServiceEntry])[] = [];
  const routes: NodeRoute[] = [];
  for (const [key, entry] of entries) {
    if (key.startsWith(networkSection.routePrefix)) routes.push(entry as NodeRoute);
    else if (!key.startsWith('+')) services.push([key, entry as ServiceEntry]);
  }
  const dns = entries.get(networkSection.dnsKey) as DnsSettings | undefined;
  return {
    version,
    services: services.sort(([left], [right]) => (left < right ? -1 : 1)).map(([, entry]) => entry),
    routes: routes.sort(routeOrder.compare),
    ...(dns && { dns }),
  };
}
