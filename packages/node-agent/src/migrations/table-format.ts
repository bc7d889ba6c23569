import type { SectionContent } from '@berth/api';
import {
  agentV1,
  entryKey,
  networkEntries,
  networkSection,
  routeOrder,
  tableOfEntries,
  withBalancerIps,
  withListChanges,
} from '@berth/wire';
import { perEntry } from '../network/per-entry.ts';
import { completeTable } from './table-differences.ts';

const { dnsKey, routePrefix } = networkSection;

/** Saves the network section as the table of 0.2.0, so that the checkpoint is valid after an upgrade or a downgrade. */
export class TableFormat {
  readonly kind = 'network';
  readonly journalKind = 'differences';
  readonly key = 'table';
  #routes: agentV1.NodeRoute[] = [];
  /** The keys of the Services that are saved with the addresses of the nodes, and so again when a route changes. */
  readonly #balancers = new Set<string>();

  whole({ entries, version }: SectionContent): Uint8Array {
    const table = tableOfEntries(version, entries);
    this.#routes = table.routes;
    // Protobuf merges concatenated messages, so these are the bytes of the whole table.
    return Buffer.concat([
      encoded({ version, services: [], routes: [] }),
      ...table.services.map((service) => encodedService(this.#withAddresses(service))),
      encoded({ ...table, version: 0, services: [] }),
    ]);
  }

  difference({ entries, version }: SectionContent, keys: readonly string[]): Uint8Array {
    const isRoute = (key: string): boolean => key.startsWith(routePrefix);
    const kept = [...keys, dnsKey, ...(keys.some(isRoute) ? this.#balancers : [])].filter((key) => entries.has(key));
    const { routes, services, ...rest } = tableOfEntries(version, new Map(kept.map((key) => [key, entries.get(key)])));
    const removedServices = keys.filter((key) => !entries.has(key));
    const removedRoutes = removedServices.filter(isRoute).map((key) => key.slice(routePrefix.length));
    this.#routes = withListChanges(routeOrder, this.#routes, { changed: routes, removed: removedRoutes });
    return encoded({
      ...rest,
      routes: [],
      services: services.map((service) => this.#withAddresses(service)),
      difference: { removedServices, keepsRoutes: true, items: { routes, removedRoutes, endpoints: [] } },
    });
  }

  #withAddresses(service: agentV1.ServiceEntry): agentV1.ServiceEntry {
    const saved = withBalancerIps(service, this.#routes);
    if (saved !== service) this.#balancers.add(entryKey(service));
    return saved;
  }

  read(whole: Uint8Array, differences: readonly Uint8Array[]): SectionContent {
    const { decode } = agentV1.NetworkTable;
    const table = differences.reduce((before, bytes) => completeTable(before, decode(bytes)), decode(whole));
    return { version: table.version, entries: networkEntries(table) };
  }
}

/** The copy drops the spare capacity of the writer's buffer. */
const encodedService = perEntry((service: agentV1.ServiceEntry) =>
  encoded({ version: 0, services: [service], routes: [] }).slice(),
);

function encoded(table: agentV1.NetworkTable): Uint8Array {
  return agentV1.NetworkTable.encode(table).finish();
}
