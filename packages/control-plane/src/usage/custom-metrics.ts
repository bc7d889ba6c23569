import {
  type ApiObject,
  type CrossVersionObjectReference,
  type LabelRequirements,
  labelSelectorTerms,
  type MetricIdentifier,
  matchesLabels,
  type Pod,
  resources,
  type Service,
  type Stored,
} from '@berth/api';
import { ingressMetrics } from '@berth/api/autoscaling';
import { judgesBackend, type RouteTraffic } from '@berth/api/ingress';
import type { MetricReadings } from '@berth/controllers';
import type { agentV1 } from '@berth/wire';
import { trafficLabels, trafficMetricNames, trafficValue } from './traffic-series.ts';
import type { UsageDirectory } from './usage-directory.ts';

/** Selects series by name and labels. */
export interface SeriesQuery {
  readonly name: string;
  readonly labels: LabelRequirements;
}

/** The value for a pod, another object or a single series. */
export interface MetricValue {
  readonly value: number;
  readonly takenAtMs: number;
  readonly labels: Readonly<Record<string, string>>;
}

interface ObjectSource {
  of(resource: string): {
    list(namespace?: string): readonly Stored<ApiObject>[];
    get(key: string): Stored<ApiObject> | undefined;
    labelled(namespace: string, labels: Readonly<Record<string, string>>): readonly Stored<ApiObject>[];
  };
}

/** The metrics that pods expose and the traffic of the ingress proxies, for autoscalers and clients of the metrics APIs. */
export class CustomMetrics implements MetricReadings {
  readonly #cache: ObjectSource;
  readonly #directory: Pick<UsageDirectory, 'get' | 'traffic'>;

  constructor(cache: ObjectSource, directory: Pick<UsageDirectory, 'get' | 'traffic'>) {
    this.#cache = cache;
    this.#directory = directory;
  }

  ofPod(pod: Stored<Pod>, metric: MetricIdentifier): number | undefined {
    return this.podValue(pod, queryOf(metric))?.value;
  }

  ofObject(namespace: string, object: CrossVersionObjectReference, metric: MetricIdentifier): number | undefined {
    return this.objectValue(namespace, object, queryOf(metric))?.value;
  }

  external(namespace: string, metric: MetricIdentifier): readonly number[] {
    return this.series(namespace, queryOf(metric)).map(({ value }) => value);
  }

  /** The sum of the pod's matching series. */
  podValue(pod: Stored<Pod>, query: SeriesQuery): MetricValue | undefined {
    if (trafficMetricNames.includes(query.name))
      return this.#traffic(this.#directory.traffic.rowsOfPod(pod), query, pod.metadata.namespace);
    return sum(this.#seriesOf(pod, query));
  }

  /**
   * The sum of the series that are labelled with the object, such as `ingress="web"`, from any pod in the namespace.
   * For a Service without such series, the sum over its pods.
   */
  objectValue(
    namespace: string,
    { kind, name }: Pick<CrossVersionObjectReference, 'kind' | 'name'>,
    query: SeriesQuery,
  ): MetricValue | undefined {
    const label = kind.toLowerCase();
    if (trafficMetricNames.includes(query.name)) {
      const isAbout = (row: RouteTraffic) =>
        trafficLabels(row)[label] === name && (kind === 'Service' ? row.serviceNamespace : row.namespace) === namespace;
      return this.#traffic(this.#directory.traffic.rows().filter(isAbout), query, namespace);
    }
    const named = this.series(namespace, query).filter(({ labels }) => labels[label] === name);
    if (named.length > 0 || kind !== 'Service') return sum(named);
    const found = this.#cache.of(resources.services.resource).get(`${namespace}/${name}`);
    const { selector = {} } = (found as Stored<Service> | undefined)?.spec ?? {};
    if (Object.keys(selector).length === 0) return undefined;
    const pods = this.#cache.of(resources.pods.resource).labelled(namespace, selector) as readonly Stored<Pod>[];
    return sum(pods.flatMap((pod) => this.#seriesOf(pod, query)));
  }

  /** Every series of a namespace with this name and these labels. */
  series(namespace: string, query: SeriesQuery): readonly MetricValue[] {
    return this.#podsIn(namespace).flatMap((pod) => this.#seriesOf(pod, query));
  }

  /** The names of the metrics that pods report now, by namespace. */
  names(): ReadonlyMap<string, ReadonlySet<string>> {
    const names = new Map<string, Set<string>>();
    for (const pod of this.#podsIn(undefined)) {
      const { namespace = '' } = pod.metadata;
      for (const { name } of this.#reported(pod)?.series ?? [])
        names.set(namespace, (names.get(namespace) ?? new Set()).add(name));
    }
    for (const { namespace } of this.#directory.traffic.rows())
      names.set(namespace, new Set([...(names.get(namespace) ?? []), ...trafficMetricNames]));
    return names;
  }

  #traffic(rows: readonly RouteTraffic[], { name, labels }: SeriesQuery, namespace = ''): MetricValue {
    // Every request is load, whichever route it took.
    const counts = (row: RouteTraffic) => name === ingressMetrics.requestRate || judgesBackend(row, namespace);
    const selected = rows.filter((row) => counts(row) && matchesLabels(labels, trafficLabels(row)));
    return { value: trafficValue(name, selected), takenAtMs: this.#directory.traffic.indexedAtMs, labels: {} };
  }

  #podsIn(namespace: string | undefined): readonly Stored<Pod>[] {
    return this.#cache.of(resources.pods.resource).list(namespace) as readonly Stored<Pod>[];
  }

  #seriesOf(pod: Stored<Pod>, query: SeriesQuery): readonly MetricValue[] {
    const reported = this.#reported(pod);
    if (reported === undefined) return [];
    return reported.series
      .filter((series) => series.name === query.name && matchesLabels(query.labels, series.labels))
      .map(({ labels, value }) => ({ labels, value, takenAtMs: reported.takenAtMs }));
  }

  #reported({
    metadata,
    spec,
  }: Stored<Pod>): { readonly series: readonly agentV1.Series[]; readonly takenAtMs: number } | undefined {
    const known = this.#directory.get(spec.nodeName ?? '');
    const series = known?.series.get(metadata.uid);
    return known === undefined || series === undefined ? undefined : { series, takenAtMs: known.takenAtMs };
  }
}

function queryOf({ name, selector }: MetricIdentifier): SeriesQuery {
  return { name, labels: selector === undefined ? [] : labelSelectorTerms(selector) };
}

function sum(values: readonly MetricValue[]): MetricValue | undefined {
  const [first] = values;
  if (first === undefined) return undefined;
  return { ...first, value: values.reduce((total, { value }) => total + value, 0) };
}
