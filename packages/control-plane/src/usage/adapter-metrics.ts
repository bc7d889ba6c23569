import {
  type CrossVersionObjectReference,
  type LabelRequirements,
  labelSelectorTerms,
  type MetricIdentifier,
  type Pod,
  parseQuantity,
  printLabelRequirements,
  type Stored,
} from '@berth/api';
import type { MetricReadings, MetricSubject } from '@berth/controllers';
import type { KindDirectory, Requester } from '@berth/registry';
import { messageOf, onSharedTick, type World } from '@berth/world';
import type { ExtensionApi, ExtensionApis } from '../aggregation/extension-apis.ts';
import { documentOf } from '../aggregation/extension-server.ts';

export interface AdapterMetricsOptions {
  readonly extensions: Pick<ExtensionApis, 'all' | 'at' | 'ask'>;
  readonly kinds: Pick<KindDirectory, 'all'>;
  readonly world: World;
  /** The built-in metrics, used if no adapter is installed. */
  readonly own: MetricReadings;
}

const custom = 'custom.metrics.k8s.io';
const external = 'external.metrics.k8s.io';
/** The path segment between the namespace and the metric name. */
const places = { pods: '/pods/*', external: '' } as const;
const pollIntervalMs = 10_000;
const timeoutMs = 5_000;
/** After this long, a response is stale and a query that no autoscaler reads is dropped. */
const lifetimeMs = 60_000;
/** Further queries get no result. */
const queriesMax = 1_000;

/** Adapters grant access to the service account of the Kubernetes autoscaler. */
const requester: Requester = {
  user: 'system:serviceaccount:kube-system:horizontal-pod-autoscaler',
  groups: ['system:serviceaccounts', 'system:serviceaccounts:kube-system', 'system:authenticated'],
};

interface Item {
  readonly describedObject?: { readonly name?: string };
  readonly value: string;
}

interface Query {
  api: ExtensionApi;
  readonly path: string;
  readMs: number;
  answer: { readonly items: readonly Item[]; readonly atMs: number } | undefined;
  /** The error of the last request. */
  failure: string | undefined;
}

/**
 * Reads metrics from the adapter installed for an API, or else from the built-in source. The metrics that autoscalers
 * use are polled in the background, so that reads never wait.
 */
export class AdapterMetrics implements MetricReadings, Disposable {
  readonly #options: AdapterMetricsOptions;
  readonly #queries = new Map<string, Query>();
  readonly #closing = new AbortController();
  readonly #asking: Disposable;

  constructor(options: AdapterMetricsOptions) {
    this.#options = options;
    this.#asking = onSharedTick(options.world.timers, pollIntervalMs, () => this.#poll());
  }

  [Symbol.dispose](): void {
    this.#asking[Symbol.dispose]();
    this.#closing.abort(new Error('the autoscaler has stopped'));
  }

  ofPod(pod: Stored<Pod>, metric: MetricIdentifier, selector: LabelRequirements): number | undefined {
    const { name, namespace = '' } = pod.metadata;
    const items = this.#read(namespace, { kind: 'pods', selector }, metric);
    if (items === undefined) return this.#options.own.ofPod(pod, metric, selector);
    return amountOf(items.find(({ describedObject }) => describedObject?.name === name));
  }

  ofObject(namespace: string, object: CrossVersionObjectReference, metric: MetricIdentifier): number | undefined {
    const items = this.#read(namespace, { kind: 'object', object }, metric);
    return items === undefined ? this.#options.own.ofObject(namespace, object, metric) : amountOf(items[0]);
  }

  external(namespace: string, metric: MetricIdentifier): readonly number[] {
    const items = this.#read(namespace, { kind: 'external' }, metric);
    if (items === undefined) return this.#options.own.external(namespace, metric);
    return items.map(amountOf).filter((value) => value !== undefined);
  }

  adapterError(namespace: string, subject: MetricSubject, metric: MetricIdentifier): string | undefined {
    const api = this.#adapter(subject);
    if (api === undefined) return undefined;
    const path = this.#pathOf(api, namespace, subject, metric);
    if (path === undefined) return 'the kind of the described object is not served';
    const adapterQuery = this.#queries.get(path);
    if (adapterQuery === undefined && this.#queries.size >= queriesMax)
      return `the limit of ${queriesMax} adapter metrics has been reached`;
    if (adapterQuery?.failure !== undefined)
      return `unable to fetch metrics from ${api.group}: ${adapterQuery.failure}`;
    return `no metrics returned from ${api.group}`;
  }

  isPending(namespace: string, subject: MetricSubject, metric: MetricIdentifier): boolean {
    const api = this.#adapter(subject);
    const path = api && this.#pathOf(api, namespace, subject, metric);
    const adapterQuery = path === undefined ? undefined : this.#queries.get(path);
    return adapterQuery !== undefined && adapterQuery.answer === undefined && adapterQuery.failure === undefined;
  }

  #adapter({ kind }: MetricSubject): ExtensionApi | undefined {
    const { extensions } = this.#options;
    const group = kind === 'external' ? external : custom;
    return extensions.at(group, 'v1beta2') ?? extensions.at(group, 'v1beta1');
  }

  /** Undefined for an object whose kind is not served. */
  #pathOf(
    api: ExtensionApi,
    namespace: string,
    subject: MetricSubject,
    { name, selector }: MetricIdentifier,
  ): string | undefined {
    const place = subject.kind === 'object' ? this.#placeOf(subject.object) : places[subject.kind];
    if (place === undefined) return undefined;
    const labels = selector === undefined ? '' : printLabelRequirements(labelSelectorTerms(selector));
    const parameter = subject.kind === 'external' ? 'labelSelector' : 'metricLabelSelector';
    const ofPods = subject.kind === 'pods' ? printLabelRequirements(subject.selector) : '';
    const terms = Object.entries({ labelSelector: ofPods, [parameter]: labels })
      .filter(([, value]) => value !== '')
      .map(([key, value]) => `${key}=${encodeURIComponent(value)}`);
    const query = terms.length === 0 ? '' : `?${terms.join('&')}`;
    return `/apis/${api.group}/${api.version}/namespaces/${namespace}${place}/${encodeURIComponent(name)}${query}`;
  }

  /** Ignores the API version. A Namespace always means the autoscaler's own, because it may not read others. */
  #placeOf({ apiVersion = '', kind, name }: CrossVersionObjectReference): string | undefined {
    const { extensions, kinds } = this.#options;
    const group = apiVersion.slice(0, Math.max(0, apiVersion.indexOf('/')));
    if (group === '' && kind === 'Namespace') return '/metrics';
    const resource =
      kinds.all.find((each) => each.kind === kind && each.group === group)?.resource ??
      extensions.all
        .flatMap((api) => (api.group === group ? api.resources : []))
        .filter((each) => each.kind === kind && !each.name.includes('/'))
        .map((each) => `${each.name}.${group}`)[0];
    return resource === undefined ? undefined : `/${resource}/${encodeURIComponent(name)}`;
  }

  /** Undefined where there is no adapter. */
  #read(namespace: string, subject: MetricSubject, metric: MetricIdentifier): readonly Item[] | undefined {
    const api = this.#adapter(subject);
    if (api === undefined) return undefined;
    const path = this.#pathOf(api, namespace, subject, metric);
    if (path === undefined) return [];
    const nowMs = this.#options.world.clock.monotonicMs();
    const known = this.#queries.get(path);
    if (known !== undefined) {
      known.readMs = nowMs;
      // The APIService may now point to a different Service or CA.
      known.api = api;
      const { answer } = known;
      return answer !== undefined && nowMs - answer.atMs <= lifetimeMs ? answer.items : [];
    }
    if (this.#queries.size >= queriesMax) return [];
    const adapterQuery: Query = { api, path, readMs: nowMs, answer: undefined, failure: undefined };
    this.#queries.set(path, adapterQuery);
    void this.#ask(adapterQuery);
    return [];
  }

  #poll(): void {
    const nowMs = this.#options.world.clock.monotonicMs();
    for (const [key, adapterQuery] of this.#queries)
      if (nowMs - adapterQuery.readMs > lifetimeMs) this.#queries.delete(key);
      else void this.#ask(adapterQuery);
  }

  /** On failure, the metric stays unknown and the autoscaler reports the reason. */
  async #ask(adapterQuery: Query): Promise<void> {
    const { extensions, world } = this.#options;
    const ending = new AbortController();
    using _deadline = world.timers.after(timeoutMs, () =>
      ending.abort(new Error('the adapter did not respond in time')),
    );
    try {
      const asked = {
        method: 'GET',
        path: adapterQuery.path,
        headers: { accept: 'application/json' },
        body: undefined,
      };
      const signal = AbortSignal.any([ending.signal, this.#closing.signal]);
      const { items } = (await documentOf(await extensions.ask(adapterQuery.api, requester, asked, signal))) as {
        readonly items?: readonly Item[] | null;
      };
      adapterQuery.answer = { items: items ?? [], atMs: world.clock.monotonicMs() };
      adapterQuery.failure = undefined;
    } catch (error) {
      // The last response stays valid until it is stale.
      const cause: unknown = ending.signal.aborted ? ending.signal.reason : error;
      adapterQuery.failure = messageOf(cause);
    }
  }
}

function amountOf(item: Item | undefined): number | undefined {
  if (item === undefined) return undefined;
  try {
    return Number(parseQuantity(item.value).nanos) / 1e9;
  } catch {
    return undefined;
  }
}
