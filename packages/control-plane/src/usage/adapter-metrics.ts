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
import { messageOf, type World } from '@berth/world';
import type { ExtensionApi, ExtensionApis } from '../aggregation/extension-apis.ts';
import { documentOf } from '../aggregation/extension-server.ts';

export interface AdapterMetricsOptions {
  readonly extensions: Pick<ExtensionApis, 'all' | 'at' | 'ask'>;
  readonly kinds: Pick<KindDirectory, 'all'>;
  readonly world: World;
  /** What is read where there is no adapter. */
  readonly own: MetricReadings;
}

const custom = 'custom.metrics.k8s.io';
const external = 'external.metrics.k8s.io';
/** Between the namespace and the name of the metric. */
const places = { pods: '/pods/*', external: '' } as const;
const askEveryMs = 10_000;
const answerMs = 5_000;
/** An answer says nothing about now after this, and a question that no autoscaler has is forgotten. */
const lifetimeMs = 60_000;
/** Further ones get no answer. */
const questionsMax = 1_000;

/** Adapters give their rights to the account of Kubernetes' autoscaler. */
const requester: Requester = {
  user: 'system:serviceaccount:kube-system:horizontal-pod-autoscaler',
  groups: ['system:serviceaccounts', 'system:serviceaccounts:kube-system', 'system:authenticated'],
};

interface Item {
  readonly describedObject?: { readonly name?: string };
  readonly value: string;
}

interface Question {
  api: ExtensionApi;
  readonly path: string;
  readMs: number;
  answer: { readonly items: readonly Item[]; readonly atMs: number } | undefined;
  /** Of the last time it was asked. */
  failure: string | undefined;
}

/** Metrics of the adapter that somebody has installed for an API, and else our own. What autoscalers follow is asked for again and again, so that they never wait. */
export class AdapterMetrics implements MetricReadings, Disposable {
  readonly #options: AdapterMetricsOptions;
  readonly #questions = new Map<string, Question>();
  readonly #closing = new AbortController();
  readonly #asking: Disposable;

  constructor(options: AdapterMetricsOptions) {
    this.#options = options;
    this.#asking = options.world.timers.every(askEveryMs, () => this.#askAgain());
  }

  [Symbol.dispose](): void {
    this.#asking[Symbol.dispose]();
    this.#closing.abort(new Error('nobody scales here any more'));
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

  whyUntold(namespace: string, subject: MetricSubject, metric: MetricIdentifier): string | undefined {
    const api = this.#adapter(subject);
    if (api === undefined) return undefined;
    const path = this.#pathOf(api, namespace, subject, metric);
    if (path === undefined) return 'the kind of the described object is not served';
    const question = this.#questions.get(path);
    if (question === undefined && this.#questions.size >= questionsMax)
      return `adapters are asked for ${questionsMax} metrics already`;
    if (question?.failure !== undefined) return `unable to fetch metrics from ${api.group}: ${question.failure}`;
    if (question?.answer === undefined) return `the adapter of ${api.group} has not answered yet`;
    return `no metrics returned from ${api.group}`;
  }

  #adapter({ kind }: MetricSubject): ExtensionApi | undefined {
    const { extensions } = this.#options;
    const group = kind === 'external' ? external : custom;
    return extensions.at(group, 'v1beta2') ?? extensions.at(group, 'v1beta1');
  }

  /** Undefined for an object of a kind that nobody serves. */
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

  /** Whatever the version. A namespace is the autoscaler's own, whichever it names: it sees no other. */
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
    const known = this.#questions.get(path);
    if (known !== undefined) {
      known.readMs = nowMs;
      // The APIService may name another service or authority by now.
      known.api = api;
      const { answer } = known;
      return answer !== undefined && nowMs - answer.atMs <= lifetimeMs ? answer.items : [];
    }
    if (this.#questions.size >= questionsMax) return [];
    const question: Question = { api, path, readMs: nowMs, answer: undefined, failure: undefined };
    this.#questions.set(path, question);
    void this.#ask(question);
    return [];
  }

  #askAgain(): void {
    const nowMs = this.#options.world.clock.monotonicMs();
    for (const [key, question] of this.#questions)
      if (nowMs - question.readMs > lifetimeMs) this.#questions.delete(key);
      else void this.#ask(question);
  }

  /** What an adapter does not answer stays unknown, which the autoscaler tells. */
  async #ask(question: Question): Promise<void> {
    const { extensions, world } = this.#options;
    const ending = new AbortController();
    using _deadline = world.timers.after(answerMs, () => ending.abort(new Error('the adapter does not answer')));
    try {
      const asked = { method: 'GET', path: question.path, headers: { accept: 'application/json' }, body: undefined };
      const signal = AbortSignal.any([ending.signal, this.#closing.signal]);
      const { items } = (await documentOf(await extensions.ask(question.api, requester, asked, signal))) as {
        readonly items?: readonly Item[] | null;
      };
      question.answer = { items: items ?? [], atMs: world.clock.monotonicMs() };
      question.failure = undefined;
    } catch (error) {
      // The last answer holds until it is too old.
      const cause: unknown = ending.signal.aborted ? ending.signal.reason : error;
      question.failure = messageOf(cause);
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
