import { isDeepStrictEqual } from 'node:util';
import { type Node, type Pod, resources, type Stored } from '@berth/api';
import { wasReadyWhenDisconnected } from '@berth/controllers';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import type { agentV1 } from '@berth/wire';
import type { World } from '@berth/world';
import { clusterDnsKey } from './dns-settings.ts';
import { networkTable, nodeRoute } from './network-table.ts';

/** A burst of changes, such as the slices of a rolling update, becomes one table. */
const coalesceMs = 20;

const { configMaps, endpointSlices, nodes, pods, services } = resources;
const watchedResources: ReadonlySet<string> = new Set(
  [services, endpointSlices, nodes].map(({ resource }) => resource),
);

/** The cluster's network table, shared by all sessions and rebuilt when its inputs change. */
export class NetworkFeed implements Disposable {
  readonly #cache: ObjectCache;
  readonly #world: World;
  readonly #onTable: (table: agentV1.NetworkTable) => void;
  #pending: Disposable | undefined;
  #table: agentV1.NetworkTable | undefined;

  constructor(cache: ObjectCache, world: World, onTable: (table: agentV1.NetworkTable) => void) {
    this.#cache = cache;
    this.#world = world;
    this.#onTable = onTable;
  }

  /** The current table. */
  get current(): agentV1.NetworkTable {
    return this.#table ?? this.#make();
  }

  consider({ key, resource, before, after }: ObjectChange): void {
    const isDnsSettings = resource === configMaps.resource && key === clusterDnsKey;
    const isRelevant =
      resource === pods.resource
        ? keepsHostName(before) !== keepsHostName(after)
        : watchedResources.has(resource) || isDnsSettings;
    if (!isRelevant || this.#pending !== undefined || this.#table === undefined) return;
    if (resource === nodes.resource && sameRoute(before, after)) return;
    this.#pending = this.#world.timers.after(coalesceMs, () => {
      this.#pending = undefined;
      const known = this.#table;
      const table = this.#make();
      if (table !== known) this.#onTable(table);
    });
  }

  [Symbol.dispose](): void {
    this.#pending?.[Symbol.dispose]();
  }

  #make(): agentV1.NetworkTable {
    const content = networkTable({
      services: this.#cache.of(services).list(),
      slices: this.#cache.of(endpointSlices).list(),
      nodes: this.#cache.of(nodes).list(),
      keepsHostName: (key) => keepsHostName(this.#cache.of(pods).get(key)),
      dnsConfigMap: this.#cache.of(configMaps).get(clusterDnsKey),
    });
    const known = this.#table;
    if (known !== undefined && isDeepStrictEqual({ ...content, version: known.version }, known)) return known;
    this.#table = { ...content, version: this.#cache.revision };
    return this.#table;
  }
}

/** A ready pod counts too: when its node returns, it is ready shortly before its EndpointSlice shows that. */
function keepsHostName(object: unknown): boolean {
  const pod = object as Stored<Pod> | undefined;
  if (pod?.spec.subdomain === undefined) return false;
  const isReady = pod.status?.conditions?.some(({ status, type }) => type === 'Ready' && status === 'True');
  return isReady === true || wasReadyWhenDisconnected(pod);
}

/** Node objects change often, but their routes rarely do. */
function sameRoute(before: unknown, after: unknown): boolean {
  const a = before as Node | undefined;
  const b = after as Node | undefined;
  if (a === undefined || b === undefined) return false;
  return isDeepStrictEqual(nodeRoute(a), nodeRoute(b));
}
