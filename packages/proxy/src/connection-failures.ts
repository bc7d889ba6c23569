import type { ProxyEntries } from './entry-faults.ts';
import type { ProxyPlan } from './proxy-plan.ts';
import { serviceKey } from './route-filters.ts';
import type { StatRow } from './server-stats.ts';

/** A failure is forgotten after this time without another one. */
const memoryMs = 60_000;

export const tlsFailure =
  'TLS connections to a backend fail; check its port, and that it serves TLS with the expected certificate';

export const externalFailure =
  'connections to its external backend or authentication server fail; that host must be reachable and outside the cluster, so use the name of a Service for a pod or node';

interface Failure {
  readonly servers: string;
  readonly atMs: number;
  readonly tlsRoute: string | undefined;
  readonly externalRoute: string | undefined;
}

/**
 * Finds the Service ports whose endpoints accept no connection, as with a wrong `targetPort`. A TLS handshake can fail
 * because of one route's settings, so such failures count only for that route.
 */
export class ConnectionFailures {
  /** Why the packet rules for external hosts are missing. */
  rulesError: string | undefined;
  #worker: number | undefined;
  #counted = new Map<string, StatRow>();
  readonly #failing = new Map<string, Failure>();

  read({ backends }: ProxyPlan, worker: number, rows: readonly StatRow[], nowMs: number): void {
    const earlier = worker === this.#worker ? this.#counted : undefined;
    this.#worker = worker;
    this.#counted = new Map(rows.map((row) => [`${row.backend}/${row.server}`, row]));
    const [planned, working] = [new Set<string>(), new Set<string>()];
    for (const [backend, { externalRoute, service, servers: endpoints, tlsRoute }] of backends) {
      const subject = service === undefined ? externalRoute && `${backend} ${externalRoute}` : serviceKey(service);
      if (subject === undefined) continue;
      const key = tlsRoute === undefined ? subject : `${subject} ${tlsRoute}`;
      const servers = service === undefined ? ['resolved'] : [...endpoints.keys()].sort();
      const names = servers.join();
      planned.add(key);
      if (this.#failing.get(key)?.servers !== names) this.#failing.delete(key);
      const hasGrown = (counter: 'failedConnections' | 'answers') =>
        servers.some((server) => {
          const id = `${backend}/${server}`;
          return (this.#counted.get(id)?.[counter] ?? 0) > (earlier?.get(id)?.[counter] ?? 0);
        });
      if (hasGrown('answers')) working.add(key);
      else if (hasGrown('failedConnections'))
        this.#failing.set(key, { servers: names, atMs: nowMs, tlsRoute, externalRoute });
    }
    for (const [key, { atMs }] of this.#failing)
      if (working.has(key) || !planned.has(key) || nowMs - atMs > memoryMs) this.#failing.delete(key);
  }

  /** By the keys of the `endpoints` and `route` entries. */
  faults(entries: ProxyEntries): [string, string][] {
    const faults: [string, string][] = Object.entries(this.#failing.size === 0 ? {} : entries)
      .filter(([, entry]) => entry.kind === 'endpoints' && this.#failing.has(serviceKey(entry.service)))
      .map(([key]) => [key, 'connections to its endpoints fail']);
    const external = this.rulesError ? `the node cannot apply its packet rules: ${this.rulesError}` : externalFailure;
    for (const { externalRoute, tlsRoute } of this.#failing.values())
      if (externalRoute !== undefined) faults.push([externalRoute, external]);
      else if (tlsRoute !== undefined) faults.push([tlsRoute, tlsFailure]);
    return faults;
  }
}
