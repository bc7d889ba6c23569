import { isDeepStrictEqual } from 'node:util';
import { type ApiObject, isPodReady, type Node, type Pod, resources, type Stored } from '@berth/api';
import { nodesForClients, wasReadyWhenDisconnected } from '@berth/controllers';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import { type agentV1, entryKey, withBalancerIps } from '@berth/wire';
import type { World } from '@berth/world';
import { PacedAnnouncer } from '../sections/paced-announcer.ts';
import { clusterDnsKey } from './dns-settings.ts';
import { networkTable, nodeRoute, objectKey, serviceNameLabel } from './network-table.ts';
import { type DifferenceDetail, tableDifference } from './table-difference.ts';

const { configMaps, endpointSlices, nodes, pods, services } = resources;

/** The cluster's network table, shared by all sessions. Only the entries whose inputs have changed are rebuilt. */
export class NetworkFeed implements Disposable {
  readonly #cache: ObjectCache;
  readonly #announcer: PacedAnnouncer;
  /** By Service key. An entry keeps its identity until its content changes. */
  readonly #entries = new Map<string, agentV1.ServiceEntry>();
  readonly #changedServices = new Set<string>();
  /** The differences between earlier tables and the current one. */
  #differences = new WeakMap<agentV1.NetworkTable, Partial<Record<DifferenceDetail, agentV1.NetworkTable>>>();
  #announced: agentV1.NetworkTable | undefined;
  #table: agentV1.NetworkTable | undefined;

  constructor(
    cache: ObjectCache,
    world: World,
    onTable: (table: agentV1.NetworkTable) => void,
    sessionCount: () => number = () => 0,
  ) {
    this.#cache = cache;
    this.#announcer = new PacedAnnouncer(world, sessionCount, () => {
      this.refresh();
      if (this.current === this.#announced) return;
      this.#announced = this.current;
      onTable(this.current);
    });
  }

  get current(): agentV1.NetworkTable {
    return this.#table ?? this.#make(this.#cache.of(services).list().map(objectKey));
  }

  /** The version of the last table that was announced to all sessions. */
  get announcedVersion(): number {
    return (this.#announced ?? this.current).version;
  }

  /** The message that turns an earlier table into the current one. */
  differenceFrom(before: agentV1.NetworkTable, detail: DifferenceDetail): agentV1.NetworkTable {
    const known = this.#differences.get(before) ?? {};
    this.#differences.set(before, known);
    known[detail] ??= tableDifference(before, this.current, detail);
    return known[detail];
  }

  consider(change: ObjectChange): void {
    if (this.#table === undefined) return;
    const keys = [...affectedServices(change), ...this.#balancers(change)];
    if (keys.length === 0) return;
    for (const key of keys) this.#changedServices.add(key);
    this.#announced ??= this.#table;
    this.#announcer.changed(change.revision);
  }

  /** Brings `current` up to date, without announcing it. */
  refresh(): void {
    if (this.#changedServices.size > 0) this.#make([...this.#changedServices]);
    this.#changedServices.clear();
  }

  /** Resolves when a table with the changes up to this revision has been announced. */
  announced(revision: number): Promise<void> {
    return this.#announcer.announced(revision);
  }

  [Symbol.dispose](): void {
    this.#announcer[Symbol.dispose]();
  }

  #balancers({ resource, before, after }: ObjectChange): readonly string[] {
    if (resource !== nodes.resource || sameRoute(before, after)) return [];
    const all = this.#cache.of(services).list();
    return all.filter(({ spec }) => spec.type === 'LoadBalancer').map(objectKey);
  }

  #make(keys: readonly string[]): agentV1.NetworkTable {
    const cache = this.#cache;
    const changed = keys.flatMap((key) => cache.of(services).get(key) ?? []);
    const { services: entries, ...rest } = networkTable({
      services: changed,
      slices: changed.flatMap(({ metadata: { name, namespace = '' } }) =>
        cache.of(endpointSlices).labelled(namespace, { [serviceNameLabel]: name }),
      ),
      nodes: nodesForClients(cache),
      keepsHostName: (key) => keepsHostName(cache.of(pods).get(key)),
      dnsConfigMap: cache.of(configMaps).get(clusterDnsKey),
    });
    const known = this.#table;
    const hasChanged = this.#replaceEntries(
      keys,
      entries.map((entry) => withBalancerIps(entry, rest.routes)),
    );
    const routes = isDeepStrictEqual(rest.routes, known?.routes) ? (known?.routes ?? []) : rest.routes;
    const unchanged = { ...rest, routes, services: known?.services, version: known?.version };
    if (known !== undefined && !hasChanged && isDeepStrictEqual(unchanged, known)) return known;
    const sorted = [...this.#entries].sort(([left], [right]) => (left < right ? -1 : 1)).map(([, entry]) => entry);
    this.#differences = new WeakMap();
    this.#table = { ...rest, routes, services: sorted, version: cache.revision };
    return this.#table;
  }

  /** Returns whether any entry was added, changed or removed. */
  #replaceEntries(keys: readonly string[], entries: readonly agentV1.ServiceEntry[]): boolean {
    const built = new Map(entries.map((entry) => [entryKey(entry), entry]));
    const changed = keys.filter((key) => !isDeepStrictEqual(built.get(key), this.#entries.get(key)));
    for (const key of changed) {
      const entry = built.get(key);
      if (entry === undefined) this.#entries.delete(key);
      else this.#entries.set(key, entry);
    }
    return changed.length > 0;
  }
}

/** The keys of the Services whose entries depend on the object. The DNS Service depends on the nodes and its ConfigMap. */
function affectedServices({ key, resource, before, after }: ObjectChange): readonly string[] {
  const namespace = (after ?? before)?.metadata.namespace;
  switch (resource) {
    case services.resource:
      return [key];
    case endpointSlices.resource:
      return [before, after]
        .flatMap((slice) => slice?.metadata.labels?.[serviceNameLabel] ?? [])
        .map((name) => `${namespace}/${name}`);
    case pods.resource:
      if (keepsHostName(before) === keepsHostName(after)) return [];
      return [`${namespace}/${((after ?? before) as ApiObject as Pod).spec.subdomain}`];
    case nodes.resource:
      return sameRoute(before, after) ? [] : [clusterDnsKey];
    default:
      return resource === configMaps.resource && key === clusterDnsKey ? [key] : [];
  }
}

/** A ready pod counts too: when its node returns, it is ready shortly before its EndpointSlice shows that. */
function keepsHostName(object: unknown): boolean {
  const pod = object as Stored<Pod> | undefined;
  if (pod?.spec.subdomain === undefined) return false;
  return isPodReady(pod) || wasReadyWhenDisconnected(pod);
}

/** Node objects change often, but their routes rarely do. */
function sameRoute(before: unknown, after: unknown): boolean {
  const a = before as Node | undefined;
  const b = after as Node | undefined;
  if (a === undefined || b === undefined) return false;
  return isDeepStrictEqual(nodeRoute(a), nodeRoute(b));
}
