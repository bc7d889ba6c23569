import { sectionReportBytesMax } from '@berth/api';
import { judgesBackend, type RevisionReading, type RouteTraffic } from '@berth/api/ingress';
import { noRequests, type RequestCounts, sumOfRequests } from '@berth/api/rollout';
import type { TrafficDelta } from '@berth/proxy';
import type { World } from '@berth/world';
import { Counter } from 'prom-client';
import { type DemandInstruments, demandInstruments } from './demand-meter.ts';

/** The servers get the sums of this period. */
const windowMs = 30_000;
/** Beyond this, the rows with the fewest requests are not reported. */
const reportBytesMax = sectionReportBytesMax / 2;
/** A series is deleted this long after its route or revision has gone, so that Prometheus sees its last value. */
const seriesLifetimeMs = 300_000;

const labelNames = ['namespace', 'kind', 'route', 'service', 'revision'] as const;
type Labels = Record<(typeof labelNames)[number], string>;

export interface TrafficInstruments extends DemandInstruments {
  readonly ingressRequests: Counter<keyof Labels | 'code'>;
  readonly ingressResponseSeconds: Counter<keyof Labels>;
  readonly ingressReloads: Counter;
}

export function trafficInstruments(): TrafficInstruments {
  return {
    ...demandInstruments(),
    ingressRequests: new Counter({
      name: 'berth_ingress_requests_total',
      help: "Requests to this node's ingress proxy, by route, revision and status class.",
      labelNames: [...labelNames, 'code'],
      registers: [],
    }),
    ingressResponseSeconds: new Counter({
      name: 'berth_ingress_response_seconds_total',
      help: 'Time until pods sent their response headers, summed over the requests.',
      labelNames,
      registers: [],
    }),
    ingressReloads: new Counter({
      name: 'berth_ingress_reloads_total',
      help: 'Reloads of the ingress proxy. Changes of endpoints need none.',
      registers: [],
    }),
  };
}

/** Passes the proxy's traffic to Prometheus, and sums it up for the servers. */
export class TrafficMeter {
  readonly #metrics: TrafficInstruments;
  readonly #clock: World['clock'];
  readonly #series = new Map<string, { readonly labels: Labels; readonly seenMs: number }>();
  #readings: { readonly id: number; readonly fromMs: number; readonly deltas: readonly TrafficDelta[] }[] = [];
  #lastReadingMs: number | undefined;
  /** Follows the wall clock, so that a restarted agent does not repeat an ID. */
  #lastId = 0;

  constructor(metrics: TrafficInstruments, clock: World['clock']) {
    this.#metrics = metrics;
    this.#clock = clock;
  }

  record(deltas: readonly TrafficDelta[]): void {
    const nowMs = this.#clock.monotonicMs();
    const fromMs = this.#lastReadingMs ?? nowMs;
    this.#lastReadingMs = nowMs;
    this.#lastId = Math.max(this.#lastId + 1, Math.floor(this.#clock.wallMs()));
    this.#readings = [
      ...this.#readings.filter((reading) => reading.fromMs >= nowMs - windowMs),
      {
        id: this.#lastId,
        fromMs,
        deltas: deltas.filter(
          ({ responses, retried = 0, sent = 0 }) => sent + retried > 0 || responses.some((count) => count > 0),
        ),
      },
    ];
    for (const delta of deltas) this.#count(delta, nowMs);
    for (const [key, { labels, seenMs }] of this.#series) {
      if (nowMs - seenMs < seriesLifetimeMs) continue;
      this.#series.delete(key);
      this.#metrics.ingressResponseSeconds.remove(labels);
      for (const digit of [1, 2, 3, 4, 5]) this.#metrics.ingressRequests.remove({ ...labels, code: `${digit}xx` });
    }
  }

  /** Forgets the recent traffic of a proxy that has stopped. */
  clear(): void {
    this.#readings = [];
    this.#lastReadingMs = undefined;
  }

  /** The routes and pods that had requests recently. */
  recent(): RouteTraffic[] {
    const nowMs = this.#clock.monotonicMs();
    const readings = this.#readings.filter(({ fromMs }) => fromMs >= nowMs - windowMs);
    const spanMs = Math.round(Math.max(1000, (this.#lastReadingMs ?? 0) - (readings[0]?.fromMs ?? 0)));
    const rows = new Map<string, RouteTraffic>();
    for (const delta of readings.flatMap(({ deltas }) => deltas)) {
      const { isRefused, pod, revision, service, serviceNamespace, source } = delta;
      const target = { serviceNamespace, service, pod, revision, ...(isRefused && { isRefused }) };
      const names = { ...target, kind: source.kind, namespace: source.namespace, route: source.name };
      const key = JSON.stringify(names);
      rows.set(key, { ...names, ...withDelta(rows.get(key), delta), windowMs: spanMs });
    }
    let bytes = 0;
    return [...rows.values()]
      .sort((a, b) => Math.max(b.requests, b.sent ?? 0) - Math.max(a.requests, a.sent ?? 0))
      .filter((row) => {
        bytes += JSON.stringify(row).length;
        return bytes < reportBytesMax;
      });
  }

  /** The recent readings of the revisions of canaries, the latest first. */
  revisions(): RevisionReading[] {
    const rows = this.#readings.toReversed().flatMap(({ id, deltas }) => {
      const sums = new Map<string, RevisionReading>();
      for (const delta of deltas) {
        const { canaryZone: zone, revision, serviceNamespace: namespace, source } = delta;
        if (zone === undefined || !judgesBackend(source, namespace)) continue;
        const key = `${namespace}/${revision}/${zone}`;
        sums.set(key, { id, namespace, revision, zone, ...withDelta(sums.get(key), delta) });
      }
      return [...sums.values()];
    });
    let bytes = 0;
    return rows.filter((row) => {
      bytes += JSON.stringify(row).length;
      return bytes < reportBytesMax / 4;
    });
  }

  #count({ source, service, revision, responses, responseMs }: TrafficDelta, nowMs: number): void {
    const labels = { namespace: source.namespace, kind: source.kind, route: source.name, service, revision };
    this.#series.set(JSON.stringify(labels), { labels, seenMs: nowMs });
    for (const [index, count] of responses.entries()) {
      // The series for errors begins at 0, so that `rate` sees the first ones.
      if (count > 0 || index === 4) this.#metrics.ingressRequests.inc({ ...labels, code: `${index + 1}xx` }, count);
    }
    if (responseMs > 0) this.#metrics.ingressResponseSeconds.inc(labels, responseMs / 1000);
  }
}

function withDelta(
  counts: RequestCounts | undefined,
  { responseMs, responses, retried, sent }: TrafficDelta,
): RequestCounts {
  const requests = responses.reduce((sum, count) => sum + count, 0);
  const added = { requests, errors: responses[4] ?? 0, responseMs: Math.round(responseMs), sent, retried };
  return sumOfRequests([counts ?? noRequests, added]);
}
