import {
  deepEqual,
  type Endpoint,
  type EndpointSlice,
  type Node,
  PersistentMap,
  type Pod,
  type ProxyFrontend,
  type Resumable,
  type RouteTableEntry,
  resources,
  type ServicePortReference,
  type Stored,
} from '@berth/api';
import { holdRequestsAnnotation } from '@berth/api/autoscaling';
import {
  gatewayResources,
  type ProxyEndpoint,
  type ProxyEndpoints,
  type ProxySectionEntry,
  proxyNodeLabel,
  proxyNodes,
  proxySection,
} from '@berth/api/ingress';
import { endpointSplits, isStandby } from '@berth/api/rollout';
import { prefersReadyPods } from '@berth/api/stack';
import {
  CountedMap,
  clusterAddresses,
  holdInputs,
  holdReason,
  listenPortOf,
  nodeRanges,
  proxyServices,
  type RouteCompiler,
  reachesAllPorts,
  servicesHeldBy,
} from '@berth/controllers';
import { routeServices } from '@berth/proxy';
import type { ObjectCache, ObjectChange } from '@berth/registry';
import { runInTurns } from '@berth/world';
import type { OpenSectionProvider, SectionContext } from '../sections/section-provider.ts';
import { latestRoutes } from './latest-routes.ts';
import { RequestLogEntries, revisionTimeOf } from './request-log-entries.ts';

const { endpointSlices, nodes, pods, serviceCidrs, services } = resources;
const serviceNameLabel = 'kubernetes.io/service-name';
/** A larger change of the table is applied in several turns, and sent when it is complete. */
const entriesPerTurn = 500;
const noEntries: ReadonlyMap<string, ProxySectionEntry> = new Map();

/** Sends the route table, its listen ports and its endpoints to the proxy nodes. Other nodes get nothing. */
export function proxyProvider({ readsPods, routeTable, routeInputs }: RouteCompiler): OpenSectionProvider {
  const inputs = new Set([...routeInputs, services.resource, serviceCidrs.resource]);
  return (context) => {
    const { cache, invalidate, prepare, world } = context;
    const section = new ProxyEntries(cache);
    const compiled = () => PersistentMap.from(routeTable(cache));
    const latest = latestRoutes(context, compiled);
    let hasChangedInputs = true;
    let staged: Table | 'in progress' | undefined;
    const isReady = (): boolean => {
      if (staged !== undefined) return staged !== 'in progress';
      const table = latest();
      if (table === undefined) return false;
      if (world.clock.thread === undefined || !section.isFarFrom(table)) return true;
      staged = 'in progress';
      // After an error, `build` does the rest and reports it.
      const finish = (): void => {
        staged = table;
        invalidate();
      };
      runInTurns(world, section.approach(table, prepare)).then(finish, finish);
      return false;
    };
    const concerns = ({ resource, key, before, after }: ObjectChange): boolean => {
      if (resource === endpointSlices.resource) {
        const keys = [before, after].map(
          (slice) => `${slice?.metadata.namespace}/${slice?.metadata.labels?.[serviceNameLabel]}`,
        );
        if (keys.filter((each) => section.invalidateService(each)).length > 0 || hasChangedInputs) return true;
      }
      if (holdInputs.includes(resource) && !deepEqual(specVersion(before), specVersion(after))) {
        const keys = [before, after].flatMap((object) => (object === undefined ? [] : servicesHeldBy(cache, object)));
        if (keys.filter((each) => section.invalidateService(each)).length > 0) return true;
      }
      if (resource === services.resource) section.invalidateService(key);
      if (resource === services.resource || resource === serviceCidrs.resource) section.invalidateAddresses();
      if (resource === nodes.resource && !deepEqual(proxyFacts(before), proxyFacts(after))) {
        section.invalidateAddresses();
        return true;
      }
      const isRead = resource === pods.resource && readsPods?.(cache, key.slice(0, key.indexOf('/'))) === true;
      if (!isRead && !inputs.has(resource)) return false;
      hasChangedInputs = true;
      return true;
    };
    return {
      section: proxySection,
      directsTraffic: true,
      followsPods: { whileAny: [resources.ingresses.resource, gatewayResources.gateways] },
      concerns: (change) => [section.requestLog.invalidate(change), concerns(change)].includes(true),
      isReady,
      build() {
        hasChangedInputs = false;
        const entries = section.update(typeof staged === 'object' ? staged : (latest() ?? compiled()));
        // The routes may have changed again in the meantime.
        if (staged !== undefined) world.timers.soon(invalidate);
        staged = undefined;
        const names = new Set(proxyNodes(cache.of(nodes).list()).map(({ metadata }) => metadata.name));
        return (nodeName) => (names.has(nodeName) ? entries : noEntries);
      },
    };
  };
}

/** An autoscaler has no generation. */
function specVersion(object: ObjectChange['after']): unknown {
  return (
    object && [
      object.metadata.generation ?? (object as { readonly spec?: unknown }).spec,
      object.metadata.deletionTimestamp,
      object.metadata.annotations?.[holdRequestsAnnotation],
    ]
  );
}

function proxyFacts(node: ObjectChange['after']): unknown {
  return node && [node.metadata.labels?.[proxyNodeLabel], nodeRanges(node as Stored<Node>)];
}

type Table = PersistentMap<RouteTableEntry>;
type Change = readonly [key: string, entry: ProxySectionEntry | undefined];

/** The entries of the section. The keys of the table begin with a letter, and those of the others with `+`. */
class ProxyEntries {
  readonly requestLog: RequestLogEntries;
  readonly #cache: ObjectCache;
  readonly #frontends = new Set<string>();
  /** The keys of the endpoint entries, by Service. */
  readonly #endpointKeys = new Map<string, Set<string>>();
  readonly #staleEndpoints = new Set<string>();
  #table: Table = new PersistentMap();
  #backends = new CountedMap<ServicePortReference>();
  #entries = new PersistentMap<ProxySectionEntry>();
  #hasStaleAddresses = true;

  constructor(cache: ObjectCache) {
    this.#cache = cache;
    this.requestLog = new RequestLogEntries(cache);
  }

  /** Returns whether a route uses the Service. */
  invalidateService(service: string): boolean {
    for (const key of this.#endpointKeys.get(service) ?? []) this.#staleEndpoints.add(key);
    return this.#endpointKeys.has(service);
  }

  invalidateAddresses(): void {
    this.#hasStaleAddresses = true;
  }

  isFarFrom(table: Table): boolean {
    return table.changedKeys(this.#table).length > entriesPerTurn;
  }

  /** The tables in between lack entries, so they must not be sent. */
  *approach(table: Table, prepare: SectionContext['prepare']): Resumable<void> {
    for (const keys = table.changedKeys(this.#table); keys.length > 0;) {
      yield;
      const entries = this.update(this.#table.with(keys.splice(-entriesPerTurn).map((key) => [key, table.get(key)])));
      prepare?.(entries);
    }
  }

  update(table: Table): PersistentMap<ProxySectionEntry> {
    const keys = table.changedKeys(this.#table);
    const changes = keys.map((key): Change => {
      const entry = table.get(key);
      this.requestLog.routeChanged(this.#table.get(key), entry);
      if (entry?.kind === 'frontend') this.#frontends.add(key);
      this.#hasStaleAddresses ||= this.#frontends.has(key);
      return [key, entry];
    });
    this.#entries = this.#entries.with([
      ...changes,
      ...this.#endpointChanges(table, keys),
      ...this.#addressChanges(table),
      ...this.requestLog.changes(this.#entries, this.#frontends.size > 0),
    ]);
    this.#table = table;
    return this.#entries;
  }

  *#endpointChanges(table: Table, keys: readonly string[]): Iterable<Change> {
    const before = this.#backends.values;
    const usedBy = (version: Table) => keys.map((key) => backendsOf(version.get(key)));
    this.#backends = this.#backends.replacing(usedBy(this.#table), usedBy(table));
    const after = this.#backends.values;
    for (const key of after.changedKeys(before)) {
      if (after.has(key) && before.has(key)) continue;
      const { name, namespace } = (after.get(key) ?? before.get(key)) as ServicePortReference;
      const own = this.#endpointKeys.get(`${namespace}/${name}`) ?? new Set();
      if (after.has(key)) this.#endpointKeys.set(`${namespace}/${name}`, own.add(key));
      else if (own.delete(key) && own.size === 0) this.#endpointKeys.delete(`${namespace}/${name}`);
      this.#staleEndpoints.add(key);
    }
    for (const key of this.#staleEndpoints) {
      const service = after.get(key);
      yield [key, service && endpointsEntry(this.#cache, service)];
    }
    this.#staleEndpoints.clear();
  }

  *#addressChanges(table: Table): Iterable<Change> {
    if (!this.#hasStaleAddresses) return;
    this.#hasStaleAddresses = false;
    const listening = proxyServices(this.#cache);
    for (const frontend of this.#frontends) {
      const entry = table.get(frontend) as ProxyFrontend | undefined;
      const servicePort = entry && listening.get(entry.gateway)?.spec.ports?.find(({ port }) => port === entry.port);
      const port = servicePort && listenPortOf(servicePort);
      if (entry === undefined) this.#frontends.delete(frontend);
      yield [`+binding/${frontend}`, port === undefined ? undefined : { kind: 'binding', frontend, port }];
    }
    yield ['+cluster', this.#frontends.size > 0 ? clusterAddresses(this.#cache) : undefined];
  }
}

function backendsOf(entry: RouteTableEntry | undefined): readonly (readonly [string, ServicePortReference])[] {
  const used = entry?.kind === 'route' ? routeServices(entry) : [];
  return used.map((service) => [`+endpoints/${service.namespace}/${service.name}:${service.port}`, service]);
}

function endpointsEntry(cache: ObjectCache, service: ServicePortReference): ProxyEndpoints {
  const { publishNotReadyAddresses } = cache.of(services).get(`${service.namespace}/${service.name}`)?.spec ?? {};
  const reason = holdReason(cache, `${service.namespace}/${service.name}`);
  return {
    kind: 'endpoints',
    service,
    ...usableEndpoints(cache, service, { isHeld: reason !== undefined }),
    ...(publishNotReadyAddresses && { publishNotReadyAddresses }),
    ...(reason && { [reason]: true }),
  };
}

/**
 * As for cluster IPs: the ready endpoints or, if there are none, the terminating ones that still serve. A request that
 * `isHeld` waits for a new pod instead, because the old one may exit at any moment.
 */
function usableEndpoints(
  cache: ObjectCache,
  { namespace, name, port }: ServicePortReference,
  { isHeld }: { readonly isHeld: boolean },
): Pick<ProxyEndpoints, 'endpoints' | 'previews'> {
  const service = cache.of(services).get(`${namespace}/${name}`);
  const servicePort = service?.spec.ports?.find((each) => each.port === port && (each.protocol ?? 'TCP') === 'TCP');
  if (servicePort === undefined && !reachesAllPorts(service)) return { endpoints: [] };
  const slices: readonly EndpointSlice[] = cache.of(endpointSlices).labelled(namespace, { [serviceNameLabel]: name });
  const all = slices.flatMap((slice) => {
    const { addressType, endpoints = [], ports = [] } = slice;
    const number =
      servicePort === undefined ? port : ports.find((each) => (each.name ?? '') === (servicePort.name ?? ''))?.port;
    if (addressType !== 'IPv4' || number === undefined) return [];
    const splits = endpointSplits(slice);
    return endpoints.map((endpoint) => ({ ...endpoint, number, split: splits.get(endpoint.targetRef?.name ?? '') }));
  });
  const published = all.filter(
    ({ conditions, split }) => conditions?.ready !== false || isStandby({ ...conditions, ...split }),
  );
  // With `publishNotReadyAddresses`, every pod counts as ready.
  const up = published.filter(({ conditions }) => conditions?.serving !== false && conditions?.terminating !== true);
  const ready = isHeld || (up.length > 0 && prefersReadyPods(service?.metadata ?? {})) ? up : published;
  const chosen =
    ready.length > 0 || isHeld ? ready : all.filter(({ conditions }) => conditions?.serving && conditions.terminating);
  const convert = (endpoint: (typeof all)[number]): ProxyEndpoint[] => {
    const { addresses, targetRef, number, split } = endpoint;
    const pod = targetRef?.kind === 'Pod' ? (targetRef.name ?? '') : '';
    const object = cache.of(pods).get(`${namespace}/${pod}`);
    const revision = revisionOf(object);
    const details = { ...revisionTimeOf(cache, object, revision), ...placeOf(endpoint), ...split };
    return addresses
      .slice(0, 1)
      .map((address) => ({ family: 'IPv4', address, port: number, pod, revision, ...details }));
  };
  const previews = all.filter(({ split }) => split?.preview !== undefined).flatMap(convert);
  return { endpoints: chosen.flatMap(convert), ...(previews.length > 0 && { previews }) };
}

/** What a node needs to choose reachable and near endpoints. */
function placeOf({ conditions, hints, nodeName, zone }: Endpoint): Partial<ProxyEndpoint> {
  return {
    ...(nodeName && { nodeName }),
    ...(zone && { zone }),
    ...(hints?.forNodes && { forNodes: hints.forNodes.map(({ name }) => name) }),
    ...(hints?.forZones && { forZones: hints.forZones.map(({ name }) => name) }),
    ...(conditions?.serving === false && { serving: false }),
  };
}

function revisionOf(pod: Pod | undefined): string {
  const owner = pod?.metadata.ownerReferences?.find(({ controller }) => controller === true);
  return owner?.kind === 'ReplicaSet' ? owner.name : (pod?.metadata.labels?.['controller-revision-hash'] ?? '');
}
