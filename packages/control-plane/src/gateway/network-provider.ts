import { isDeepStrictEqual } from 'node:util';
import {
  type ApiObject,
  deepEqual,
  type Node,
  networkSettingsKey,
  PersistentMap,
  type Pod,
  publishedNodes,
  resources,
  type Section,
  type Stored,
} from '@berth/api';
import { isPodReady } from '@berth/api/health';
import { wasReadyWhenDisconnected } from '@berth/controllers';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import {
  type agentV1,
  type NetworkEntry,
  networkEntries,
  networkSection,
  routeOrder,
  withListChanges,
} from '@berth/wire';
import type { SectionProvider } from '../sections/section-provider.ts';
import { clusterDnsKey, dnsSettings } from './dns-settings.ts';
import { nodeRoute, objectKey, serviceEntries, serviceNameLabel } from './network-table.ts';

const { configMaps, endpointSlices, nodes, pods, services } = resources;

/** A server without sessions builds nothing. Beyond this many changed Services, its next build reads all of them. */
const staleKeysMax = 20_000;

type Change = readonly [key: string, entry: NetworkEntry | undefined];

/** Gives every node the Services, routes and DNS settings. Only the entries whose inputs have changed are rebuilt. */
export class NetworkProvider implements SectionProvider<NetworkEntry> {
  readonly followsPods = {} as const;
  readonly section: Section<NetworkEntry> = networkSection;
  readonly directsTraffic = true;
  /** Agents that share a machine wait for each other's versions. */
  version = 0;
  readonly #cache: ObjectCache;
  /** An entry keeps its identity until its content changes. */
  #entries = new PersistentMap<NetworkEntry>();
  #routes: agentV1.NodeRoute[] = [];
  /** Undefined if everything must be built. */
  #stale: { readonly services: Set<string>; readonly nodes: Set<string> } | undefined;

  constructor(cache: ObjectCache) {
    this.#cache = cache;
  }

  concerns(change: ObjectChange): boolean {
    const { key, resource } = change;
    const keys = affectedServices(change);
    const concernsAll = resource === configMaps.resource && key === networkSettingsKey;
    if (keys.length === 0 && !concernsAll) return false;
    for (const each of keys) this.#stale?.services.add(each);
    if (resource === nodes.resource) this.#stale?.nodes.add(key);
    if (concernsAll || (this.#stale?.services.size ?? 0) > staleKeysMax) this.#stale = undefined;
    return true;
  }

  build(): () => PersistentMap<NetworkEntry> {
    const cache = this.#cache;
    const known = this.#entries;
    const stale = this.#stale;
    const nodeNames = stale?.nodes ?? [
      ...this.#routes.map(({ nodeName }) => nodeName),
      ...cache
        .of(nodes)
        .list()
        .map(({ metadata }) => metadata.name),
    ];
    const serviceKeys = stale?.services ?? [
      ...known.keys().filter((key) => !key.startsWith('+')),
      ...cache.of(services).list().map(objectKey),
    ];
    const settings = cache.of(configMaps).get(clusterDnsKey);
    const changes: readonly Change[] = [
      ...this.#routeChanges(new Set(nodeNames)),
      ...this.#serviceChanges([...new Set(serviceKeys)]),
      [networkSection.dnsKey, settings && dnsSettings(settings)],
    ];
    const entries = known.with(changes.filter(([key, entry]) => !deepEqual(entry, known.get(key))));
    if (entries !== known || this.version === 0) this.version = Math.max(1, cache.revision);
    this.#entries = entries;
    this.#stale = { services: new Set(), nodes: new Set() };
    return () => entries;
  }

  #routeChanges(names: ReadonlySet<string>): readonly Change[] {
    const found = [...names].flatMap((name) => this.#cache.of(nodes).get(name) ?? []);
    const settings = this.#cache.of(configMaps).get(networkSettingsKey);
    const { podClients } = settings?.data ?? {};
    const changed = publishedNodes(found, settings)
      .flatMap(nodeRoute)
      .map((route) => ({ ...route, ...(podClients && { podClients }) }));
    const byName = new Map(changed.map((route) => [route.nodeName, route]));
    this.#routes = withListChanges(routeOrder, this.#routes, { changed, removed: [...names.difference(byName)] });
    return [...names].map((name) => [networkSection.routePrefix + name, byName.get(name)]);
  }

  #serviceChanges(keys: readonly string[]): readonly Change[] {
    const cache = this.#cache;
    const changed = keys.flatMap((key) => cache.of(services).get(key) ?? []);
    const state = {
      services: changed,
      slices: changed.flatMap(({ metadata: { name, namespace = '' } }) =>
        cache.of(endpointSlices).labelled(namespace, { [serviceNameLabel]: name }),
      ),
      keepsHostName: (key: string) => keepsHostName(cache.of(pods).get(key)),
    };
    const built = networkEntries({ services: serviceEntries(state, this.#routes), routes: [] });
    return keys.map((key) => [key, built.get(key)]);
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
