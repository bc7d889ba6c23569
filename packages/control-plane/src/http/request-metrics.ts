import { Counter, Gauge, Histogram, type Registry as MetricsRegistry } from 'prom-client';

/** The metric labels of a request. Labels that do not apply are empty. */
export interface RequestLabels {
  readonly verb: string;
  readonly group: string;
  readonly version: string;
  readonly resource: string;
  readonly subresource: string;
  readonly scope: '' | 'cluster' | 'namespace' | 'resource';
}

export type RequestKind = 'mutating' | 'readOnly';

/** Request metrics, with the names that kube-apiserver dashboards expect. */
export interface RequestMetrics {
  finished(labels: RequestLabels, code: number, seconds: number): void;
  /** Records the latency of a request that is not long-running, excluding waits that the server does not cause. */
  served(labels: RequestLabels, seconds: number): void;
  /** Sampled at each scrape, as is `observeObjects`. */
  observeInflight(sample: () => Readonly<Record<RequestKind, number>>): void;
  /** Objects per resource in this server's cache. */
  observeObjects(sample: () => ReadonlyMap<string, number>): void;
  longRunning(labels: RequestLabels, change: 1 | -1): void;
  /** Call once per watch. The returned function adds to the count. */
  watchEventCounter(kind: {
    readonly group: string;
    readonly version: string;
    readonly kind: string;
  }): (count: number) => void;
  /** A watcher that read too slowly was dropped. */
  watcherTerminated(resource: string): void;
}

const requestLabels = ['verb', 'group', 'version', 'resource', 'subresource', 'scope'] as const;
const secondsBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.2, 0.4, 0.8, 1.25, 2, 4, 8, 15, 30, 60];
/** The kubernetes-mixin's rules select the bounds 1, 5 and 30. */
const sliBuckets = [0.05, 0.1, 0.2, 0.4, 0.6, 0.8, 1, 1.25, 1.5, 2, 3, 4, 5, 6, 8, 10, 15, 20, 30, 45, 60];

/** The status of an eviction comes from a disruption budget, and that of a proxied request from its target. */
function isTermination({ subresource }: RequestLabels, code: number): boolean {
  return (code === 429 || code === 504) && subresource !== 'eviction' && subresource !== 'proxy';
}

export function createRequestMetrics(registry: MetricsRegistry): RequestMetrics {
  const registers = [registry];
  const total = new Counter({
    name: 'apiserver_request_total',
    help: 'Completed API requests.',
    labelNames: [...requestLabels, 'code'],
    registers,
  });
  const terminations = new Counter({
    name: 'apiserver_request_terminations_total',
    help: 'Requests that the server rejected at a limit (429), or that timed out (504).',
    labelNames: [...requestLabels, 'code'],
    registers,
  });
  const duration = new Histogram({
    name: 'apiserver_request_duration_seconds',
    help: 'Request latency in seconds, excluding watches and followed logs.',
    labelNames: requestLabels,
    buckets: secondsBuckets,
    registers,
  });
  const sliDuration = new Histogram({
    name: 'apiserver_request_sli_duration_seconds',
    help: 'Request latency in seconds, excluding time in queues and webhooks. Watches and other streams are not counted.',
    labelNames: [...requestLabels, 'component'],
    buckets: sliBuckets,
    registers,
  });
  const longRunning = new Gauge({
    name: 'apiserver_longrunning_requests',
    help: 'Open watches and followed logs.',
    labelNames: requestLabels,
    registers,
  });
  // Plain numbers until a scrape, because a label lookup for each watcher costs more than its event.
  const unreported = new Map<
    string,
    { readonly labels: Record<'group' | 'version' | 'kind', string>; count: number }
  >();
  new Counter({
    name: 'apiserver_watch_events_total',
    help: 'Events sent to watchers.',
    labelNames: ['group', 'version', 'kind'],
    registers,
    collect() {
      for (const events of unreported.values()) {
        this.inc(events.labels, events.count);
        events.count = 0;
      }
    },
  });
  const terminated = new Counter({
    name: 'apiserver_terminated_watchers_total',
    help: 'Watchers dropped because they read too slowly.',
    labelNames: ['resource'],
    registers,
  });
  return {
    finished(labels, code, seconds) {
      total.inc({ ...labels, code: String(code) });
      if (isTermination(labels, code)) terminations.inc({ ...labels, code: String(code) });
      if (labels.verb !== 'WATCH') duration.observe({ ...labels }, seconds);
    },
    served: (labels, seconds) => sliDuration.observe({ ...labels, component: 'apiserver' }, seconds),
    observeInflight(sample) {
      new Gauge({
        name: 'apiserver_current_inflight_requests',
        help: 'Requests in flight, by kind: mutating or readOnly.',
        labelNames: ['request_kind'],
        registers,
        collect() {
          for (const [kind, count] of Object.entries(sample())) this.set({ request_kind: kind }, count);
        },
      });
    },
    observeObjects(sample) {
      new Gauge({
        name: 'apiserver_storage_objects',
        help: 'Stored objects in the cache of this server.',
        labelNames: ['resource'],
        registers,
        collect() {
          for (const [resource, count] of sample()) this.set({ resource }, count);
        },
      });
    },
    longRunning: (labels, change) => longRunning.inc({ ...labels }, change),
    watchEventCounter({ group, version, kind }) {
      const key = `${group}/${version}/${kind}`;
      const events = unreported.get(key) ?? { labels: { group, version, kind }, count: 0 };
      unreported.set(key, events);
      return (count) => {
        events.count += count;
      };
    },
    watcherTerminated: (resource) => terminated.inc({ resource }),
  };
}
