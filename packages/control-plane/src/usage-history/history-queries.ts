import { resources } from '@berth/api';
import {
  type Consumer,
  type ConsumersResponse,
  type HistoryColumns,
  type HistoryFrame,
  type RevisionHistoryResponse,
  type RolloutMark,
  type RouteHistoryResponse,
  trafficColumns,
  type UsageHistoryResponse,
  usageColumns,
} from '@berth/api/health';
import type { ObjectCache } from '@berth/registry';
import { type Series, slotAt, slotCount, stepMs } from './series.ts';
import { clusterGroup, columnOf, seriesKeys } from './series-keys.ts';
import type { UsageHistory } from './usage-history.ts';

/** Beyond these limits, the oldest rollouts and the routes with the fewest requests are left out of a response. */
const rolloutsMax = 100;
const routesMax = 50;
const consumersPerResource = 10;

/** A series, with the parts of its key after the type. */
interface Found {
  readonly namespace: string | undefined;
  readonly parts: readonly string[];
  readonly series: Series;
}

/** Reads a history. In all methods, an undefined namespace means the whole cluster. */
export class HistoryQueries {
  readonly #history: Pick<UsageHistory, 'isSimulated' | 'lastSlot' | 'store'>;
  readonly #cache: Pick<ObjectCache, 'of'>;

  constructor(history: Pick<UsageHistory, 'isSimulated' | 'lastSlot' | 'store'>, cache: Pick<ObjectCache, 'of'>) {
    this.#history = history;
    this.#cache = cache;
  }

  /** A subject without history has no series. */
  usage(namespace: string | undefined, key: string): UsageHistoryResponse {
    const { lastSlot } = this.#history;
    const series = this.#group(namespace).get(key);
    const [type, ...parts] = key.split('/');
    const own = series !== undefined && type === 'workload' ? [{ namespace, parts, series }] : [];
    const workloads = key === seriesKeys.total ? this.#find(namespace, 'workload') : own;
    const { rolloutAgeSeconds: _, ...columns } = columnsOf(series, usageColumns, lastSlot);
    return { ...this.#frame(workloads, lastSlot), series: columns };
  }

  /** With `services`, only the routes to those. */
  routes(namespace: string, services: readonly string[]): RouteHistoryResponse {
    const { lastSlot } = this.#history;
    const routes = this.#find(namespace, 'route')
      .filter(({ parts }) => services.length === 0 || services.includes(parts[2] ?? ''))
      .map((found) => ({
        ...found,
        requests: slotsUpTo(lastSlot).reduce((sum, at) => sum + (found.series.at(0, at) || 0), 0),
      }))
      .sort((left, right) => right.requests - left.requests)
      .slice(0, routesMax)
      .map(({ parts: [kind = '', name = '', service = ''], series }) => {
        return { kind, name, service, series: columnsOf(series, trafficColumns, lastSlot) };
      });
    return { ...this.#frame(this.#find(namespace, 'workload'), lastSlot), routes };
  }

  revisions(namespace: string, replicaSets: readonly string[]): RevisionHistoryResponse {
    const { lastSlot } = this.#history;
    const revisions = replicaSets.slice(0, routesMax).map((name) => {
      const series = this.#group(namespace).get(seriesKeys.revision(name));
      return { name, series: columnsOf(series, trafficColumns, lastSlot) };
    });
    return { ...this.#frame([], lastSlot), revisions };
  }

  /** At the step that contains `atMs`, or at the latest step. */
  consumers(namespace: string | undefined, atMs: number = Number.POSITIVE_INFINITY): ConsumersResponse {
    const slot = Math.min(slotAt(atMs), this.#history.lastSlot);
    const largest = (
      found: readonly Found[],
      identify: (each: Found) => Omit<Consumer, 'cpuCores' | 'memoryBytes'>,
    ) => {
      const measured = found
        .map((each) => {
          const { series } = each;
          return { each, cpu: series.at(columnOf.cpuCores, slot), memory: series.at(columnOf.memoryBytes, slot) };
        })
        .filter(({ cpu }) => Number.isFinite(cpu));
      const top = (by: 'cpu' | 'memory') =>
        measured.sort((left, right) => right[by] - left[by]).slice(0, consumersPerResource);
      return [...new Set([...top('cpu'), ...top('memory')])].map(({ cpu, each, memory }) => {
        return { ...identify(each), cpuCores: rounded(cpu), memoryBytes: rounded(memory) };
      });
    };
    const isCluster = namespace === undefined;
    return {
      atMs: slot * stepMs,
      workloads: largest(this.#find(namespace, 'workload'), workloadOf),
      pods: largest(this.#find(namespace, 'pod'), (each) => workloadOf({ ...each, parts: ['pods', ...each.parts] })),
      namespaces: largest(isCluster ? this.#find(undefined, seriesKeys.total) : [], (each) => {
        return { resource: 'namespaces', name: each.namespace ?? '' };
      }),
      nodes: largest(isCluster ? this.#findIn(undefined, 'node') : [], ({ parts: [name = ''] }) => {
        return { resource: 'nodes', name };
      }),
    };
  }

  #group(namespace: string | undefined): ReadonlyMap<string, Series> {
    const { store } = this.#history;
    if (namespace === undefined) return store.group(clusterGroup);
    const uid = this.#cache.of(resources.namespaces).get(namespace)?.metadata.uid;
    return uid === undefined ? new Map() : store.group(uid);
  }

  /** The series of one type, in one namespace or in all. */
  #find(namespace: string | undefined, type: string): Found[] {
    if (namespace !== undefined) return this.#findIn(namespace, type);
    const all = this.#cache.of(resources.namespaces).list();
    return all.flatMap(({ metadata }) => this.#findIn(metadata.name, type));
  }

  #findIn(namespace: string | undefined, type: string): Found[] {
    const found: Found[] = [];
    for (const [key, series] of this.#group(namespace))
      if (key.startsWith(type)) found.push({ namespace, parts: key.split('/').slice(1), series });
    return found;
  }

  #frame(workloads: readonly Found[], lastSlot: number): HistoryFrame {
    const slots = slotsUpTo(lastSlot);
    const rollouts = workloads
      .filter(({ series }) => !series.isEmpty(columnOf.rolloutAgeSeconds))
      .flatMap((workload) =>
        slots.flatMap((slot): RolloutMark[] => {
          const ageMs = workload.series.at(columnOf.rolloutAgeSeconds, slot) * 1000;
          return Number.isNaN(ageMs) ? [] : [{ atMs: Math.round(slot * stepMs - ageMs), ...workloadOf(workload) }];
        }),
      );
    const startMs = (lastSlot - slotCount + 1) * stepMs;
    return {
      startMs,
      endMs: lastSlot * stepMs,
      stepMs,
      isSimulated: this.#history.isSimulated,
      rollouts: rollouts
        .filter(({ atMs }) => atMs >= startMs)
        .sort((left, right) => left.atMs - right.atMs)
        .slice(-rolloutsMax),
    };
  }
}

function workloadOf({ namespace = '', parts: [resource = '', name = ''] }: Found): Omit<RolloutMark, 'atMs'> {
  return { resource, namespace, name };
}

const slotsUpTo = (lastSlot: number): number[] =>
  Array.from({ length: slotCount }, (_, index) => lastSlot - slotCount + 1 + index);

/** Values are stored with about seven digits. Large ones are whole numbers already. */
const rounded = (value: number): number => (value >= 1e6 ? Math.round(value) : Number(value.toPrecision(6)));

function columnsOf<Column extends string>(
  series: Series | undefined,
  names: readonly Column[],
  lastSlot: number,
): HistoryColumns<Column> {
  const slots = slotsUpTo(lastSlot);
  const columns = names.flatMap((name, column) => {
    const values = slots.map((slot) => series?.at(column, slot) ?? Number.NaN);
    if (!values.some(Number.isFinite)) return [];
    return [[name, values.map((value) => (Number.isFinite(value) ? rounded(value) : null))] as const];
  });
  return Object.fromEntries(columns) as unknown as HistoryColumns<Column>;
}
