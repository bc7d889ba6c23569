import { PersistentMap, type RouteSource, resources } from '@berth/api';
import { judgesBackend, type RouteTraffic } from '@berth/api/ingress';
import { canaryStateOf } from '@berth/api/rollout';
import { areRoutesCompiled, routeCompiler, routeInputs } from '@berth/controllers';
import type { ObjectCache } from '@berth/registry';
import { slotAt } from './series.ts';
import { seriesKeys } from './series-keys.ts';
import type { SeriesStore } from './series-store.ts';

/** A route and one of its Services. Without a Service, it stands for the responses that the proxy makes itself. */
export interface RouteBackend {
  readonly source: RouteSource;
  readonly service: { readonly namespace: string; readonly name: string } | undefined;
}

export interface TrafficSamplerOptions {
  readonly cache: ObjectCache;
  readonly store: SeriesStore;
  /** Undefined while no proxy reports. */
  trafficOf(backends: readonly RouteBackend[], atMs: number): readonly RouteTraffic[] | undefined;
}

export const trafficInputs: ReadonlySet<string> = new Set(routeInputs);
const idOf = (namespace: string, kind: string, name: string, service = ''): string =>
  `${namespace}/${seriesKeys.route(kind, name, service)}`;

/** Records the traffic of the routes in the route table. What a node reports about any other route is ignored. */
export class TrafficSampler {
  readonly #options: TrafficSamplerOptions;
  #backends: ReadonlyMap<string, RouteBackend> | undefined;

  constructor(options: TrafficSamplerOptions) {
    this.#options = options;
  }

  noteChange(resource: string): void {
    if (trafficInputs.has(resource)) this.#backends = undefined;
  }

  sample(atMs: number): void {
    const { cache, store, trafficOf } = this.#options;
    if (this.#backends === undefined && !areRoutesCompiled(cache, () => this.sample(atMs))) return;
    this.#backends ??= backendsOf(cache);
    const reported = this.#backends.size === 0 ? undefined : trafficOf([...this.#backends.values()], atMs);
    if (reported === undefined) return;
    const byBackend = Map.groupBy(reported, (row) => idOf(row.namespace, row.kind, row.route, row.service));
    for (const [id, { service, source }] of this.#backends) {
      const group = cache.of(resources.namespaces).get(source.namespace)?.metadata.uid;
      if (group === undefined) continue;
      const rows = byBackend.get(id) ?? [];
      const key = seriesKeys.route(source.kind, source.name, service?.name ?? '');
      // Most routes never respond without a Service, so that series begins with its first request.
      if (service === undefined && rows.length === 0 && !store.group(group).has(key)) continue;
      const values = trafficValues(rows);
      store.open(group, key, values.length).write(slotAt(atMs), values);
    }
    this.#sampleRevisions(reported, atMs);
  }

  /** Records both revisions of each canary, until one of them has no replicas. */
  #sampleRevisions(reported: readonly RouteTraffic[], atMs: number): void {
    const { cache, store } = this.#options;
    const sets = cache.of(resources.replicaSets);
    const judging = reported.filter((row) => judgesBackend(row, row.serviceNamespace));
    const byRevision = Map.groupBy(judging, (row) => `${row.serviceNamespace}/${row.revision}`);
    for (const set of sets.list()) {
      const { name, namespace = '' } = set.metadata;
      const stable = canaryStateOf(set)?.stable;
      if (stable === undefined || !set.spec.replicas || !sets.get(`${namespace}/${stable}`)?.spec.replicas) continue;
      const group = cache.of(resources.namespaces).get(namespace)?.metadata.uid;
      if (group === undefined) continue;
      for (const revision of [name, stable]) {
        const values = trafficValues(byRevision.get(`${namespace}/${revision}`) ?? []);
        store.open(group, seriesKeys.revision(revision), values.length).write(slotAt(atMs), values);
      }
    }
  }
}

/** In the order of `trafficColumns`. */
function trafficValues(rows: readonly RouteTraffic[]): readonly number[] {
  const perSecond = (field: 'requests' | 'errors' | 'responseMs'): number =>
    rows.reduce((sum, row) => sum + (row[field] * 1000) / row.windowMs, 0);
  // Responses that the proxy made without a pod have no response time.
  const timed = rows.reduce((sum, row) => sum + (row.pod === '' && row.responseMs === 0 ? 0 : row.requests), 0);
  const responseMs = rows.reduce((sum, row) => sum + row.responseMs, 0);
  return [perSecond('requests'), perSecond('errors'), timed === 0 ? Number.NaN : responseMs / timed / 1000];
}

function backendsOf(cache: ObjectCache): ReadonlyMap<string, RouteBackend> {
  const backends = new Map<string, RouteBackend>();
  for (const entry of PersistentMap.from(routeCompiler.routeTable(cache)).values()) {
    // The proxy does not see the requests inside a TLS connection that it passes on.
    if (entry.kind !== 'route' || entry.source.kind === 'TLSRoute') continue;
    const { action, source } = entry;
    const services = action.type === 'forward' ? action.targets.map(({ service }) => service) : [];
    for (const service of [undefined, ...services])
      backends.set(idOf(source.namespace, source.kind, source.name, service?.name), { source, service });
  }
  return backends;
}
