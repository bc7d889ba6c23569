import type { RouteSource } from '@berth/api';
import type { ProxyEndpoint, RouteTraffic } from '@berth/api/ingress';
import type { HoldSubject } from './hold-script.ts';
import type { ProxyPlan } from './proxy-plan.ts';
import type { StatRow } from './server-stats.ts';

/** The responses of one route and pod between two readings. */
export interface TrafficDelta extends Pick<RouteTraffic, 'sent' | 'retried'> {
  readonly source: RouteSource;
  /** The namespace and name of the Service. Empty if the route has none. */
  readonly serviceNamespace: string;
  readonly service: string;
  /** Empty for the responses that the proxy made without a pod. */
  readonly pod: string;
  readonly revision: string;
  /** Only during a canary of the pod's Deployment: the pod's zone. */
  readonly canaryZone?: string;
  /** See `RouteTraffic`. */
  readonly isRefused?: true;
  /** By status class, 1xx to 5xx. */
  readonly responses: readonly number[];
  /** The sum of the response times, estimated from HAProxy's moving average. */
  readonly responseMs: number;
}

const none: readonly number[] = [0, 0, 0, 0, 0];

/** Turns the counters of one worker process into differences. */
export class TrafficCounter {
  readonly #counted = new Map<string, StatRow>();
  /** The responses that were attributed so far, by backend. */
  readonly #attributed = new Map<string, readonly number[]>();
  /** A removed endpoint still finishes its requests. */
  readonly #endpoints = new Map<string, ProxyEndpoint>();
  #sessions = new Map<string, number>();

  /** The backends whose workloads can sleep, and whose pods have open requests or got one since the last call. */
  used({ holding }: ProxyPlan, rows: readonly StatRow[]): HoldSubject[] {
    const before = this.#sessions;
    this.#sessions = new Map();
    return rows.flatMap(({ backend, openRequests, server, sessions = 0 }) => {
      const subject = holding.get(backend);
      if (subject === undefined || subject.staysAwake || server === undefined) return [];
      this.#sessions.set(`${backend}/${server}`, sessions);
      return openRequests > 0 || sessions > (before.get(`${backend}/${server}`) ?? 0) ? subject : [];
    });
  }

  /** Call for servers that were added, because they may be removed again before the next reading. */
  remember(backends: ProxyPlan['backends']): void {
    for (const [backend, { servers }] of backends)
      for (const [server, endpoint] of servers) this.#endpoints.set(`${backend}/${server}`, endpoint);
  }

  read({ backends, holding }: ProxyPlan, rows: readonly StatRow[]): TrafficDelta[] {
    const present = new Set<string>();
    // HAProxy lists the servers of a backend before its totals.
    const deltas = rows.flatMap((row): TrafficDelta[] => {
      const { backend, server, responses: totals, responseMs } = row;
      const planned = backends.get(backend);
      if (planned?.source === undefined) return [];
      const id = `${backend}/${server}`;
      const attributed = this.#attributed.get(backend) ?? none;
      const earlier = this.#counted.get(id);
      const before = server === undefined ? attributed : (earlier?.responses ?? none);
      const responses = totals.map((total, index) => Math.max(0, total - (before[index] ?? 0)));
      const endpoint = planned.servers.get(server ?? '') ?? this.#endpoints.get(id);
      present.add(id);
      if (endpoint !== undefined) this.#endpoints.set(id, endpoint);
      this.#counted.set(id, row);
      this.#attributed.set(
        backend,
        attributed.map((count, index) => count + (responses[index] ?? 0)),
      );
      const count = responses.reduce((sum, each) => sum + each, 0);
      const { source, service } = planned;
      const names = { serviceNamespace: service?.namespace ?? '', service: service?.name ?? '' };
      const { pod = '', revision = '' } = endpoint ?? {};
      const canary = endpoint?.group !== undefined && { canaryZone: endpoint.zone ?? '' };
      return [
        {
          source,
          ...names,
          pod,
          ...canary,
          ...(endpoint && attemptsSince(earlier, row)),
          ...(server === undefined && holding.has(backend) && !holding.get(backend)?.staysAwake && { isRefused: true }),
          revision,
          responses,
          responseMs: server === undefined ? 0 : count * responseMs,
        },
      ];
    });
    for (const map of [this.#counted, this.#endpoints])
      for (const id of map.keys()) if (!present.has(id)) map.delete(id);
    return deltas;
  }
}

/** A server that is down would have been sent requests, so each reading counts as one attempt. */
function attemptsSince(earlier: StatRow | undefined, { attempts, isDown }: StatRow): StatRow['attempts'] {
  const { retried = 0, sent = 0 } = earlier?.attempts ?? {};
  return (
    attempts && {
      sent: Math.max(isDown ? 1 : 0, attempts.sent - sent),
      retried: Math.max(0, attempts.retried - retried),
    }
  );
}
