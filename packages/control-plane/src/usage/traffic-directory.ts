import type { Pod, Stored } from '@berth/api';
import { judgesBackend, proxySection, type RouteTraffic } from '@berth/api/ingress';
import { failureMinutesMax, type RouteFailures } from '@berth/api/requests';
import { sumOfRequests } from '@berth/api/rollout';
import type { PodTraffic } from '@berth/controllers';
import type { World } from '@berth/world';
import { DemandDirectory, type DemandReports } from './demand-directory.ts';
import { RevisionTrafficLog } from './revision-traffic.ts';

/** An agent reports every 5 s while its figures change. After this time, they describe only the past. */
const lifetimeMs = 45_000;
/** The index is rebuilt at most this often. */
const indexLifetimeMs = 1000;

const textFields = ['kind', 'namespace', 'route', 'serviceNamespace', 'service', 'pod', 'revision'] as const;
const countFields = ['requests', 'errors', 'responseMs', 'windowMs'] as const;

type ProxyTraffic = RouteTraffic & { readonly proxyNode: string };

interface TrafficIndex {
  readonly builtMs: number;
  readonly wallMs: number;
  readonly rows: readonly RouteTraffic[];
  readonly byPod: ReadonlyMap<string, readonly ProxyTraffic[]>;
}

/** The recent traffic of all ingress proxies. Every server has it, in memory. */
export class TrafficDirectory {
  readonly #reports: DemandReports;
  readonly #clock: World['clock'];
  #index: TrafficIndex | undefined;

  constructor(reports: DemandReports, clock: World['clock']) {
    this.#reports = reports;
    this.#clock = clock;
  }

  /** When the figures were collected, by this server's wall clock. */
  get indexedAtMs(): number {
    return this.#current().wallMs;
  }

  /** One row for each proxy, route and pod that had requests. */
  rows(): readonly RouteTraffic[] {
    return this.#current().rows;
  }

  /** The routes with recent errors in the request log of each node. A quiet node repeats no report, so none expires. */
  failures(): readonly RouteFailures[] {
    const reported = [...this.#reports.all(proxySection).values()].map(({ report }) => report.failures);
    return reported.flatMap((rows) => (Array.isArray(rows) ? rows.filter(isValidFailure) : []));
  }

  rowsOfPod({ metadata }: Stored<Pod>): readonly ProxyTraffic[] {
    // The pod of a StatefulSet has the name of the one that it replaces.
    const revision = metadata.labels?.['controller-revision-hash'];
    const rows = this.#current().byPod.get(`${metadata.namespace}/${metadata.name}`) ?? [];
    return revision === undefined ? rows : rows.filter((row) => row.revision === revision);
  }

  ofPod(pod: Stored<Pod>): PodTraffic | undefined {
    const rows = this.rowsOfPod(pod).filter((row) => judgesBackend(row, row.serviceNamespace));
    if (rows.length === 0) return undefined;
    return { ...sumOfRequests(rows), byProxy: rows };
  }

  openRevisionLog(): RevisionTrafficLog {
    return new RevisionTrafficLog(this.#reports, this.#clock);
  }

  openDemand(): DemandDirectory {
    return new DemandDirectory(this.#reports);
  }

  #current(): TrafficIndex {
    const nowMs = this.#clock.monotonicMs();
    if (this.#index !== undefined && nowMs - this.#index.builtMs < indexLifetimeMs) return this.#index;
    const rows = [...this.#reports.all(proxySection)].flatMap(([proxyNode, { report, receivedMs }]) =>
      nowMs - receivedMs < lifetimeMs && Array.isArray(report.traffic)
        ? report.traffic.filter(isValid).map((row) => ({ ...row, proxyNode }))
        : [],
    );
    const byPod = Map.groupBy(rows, ({ serviceNamespace, pod }) => `${serviceNamespace}/${pod}`);
    this.#index = { builtMs: nowMs, wallMs: this.#clock.wallMs(), rows, byPod };
    return this.#index;
  }
}

function isValid(row: RouteTraffic | null): row is RouteTraffic {
  return (
    textFields.every((field) => typeof row?.[field] === 'string') &&
    countFields.every((field) => Number.isFinite(row?.[field]) && Number(row?.[field]) >= 0) &&
    row !== null &&
    [row.sent ?? 0, row.retried ?? 0].every((count) => Number.isSafeInteger(count) && count >= 0) &&
    row.windowMs > 0 &&
    row.errors <= row.requests
  );
}

function isValidFailure(row: RouteFailures | null): row is RouteFailures {
  const areMinutes = (minutes: RouteFailures['minutes'] | undefined): boolean =>
    Array.isArray(minutes) &&
    minutes.length <= 2 * failureMinutesMax &&
    minutes.every((each) => Array.isArray(each) && each.length === 3 && each.every(isCount));
  const { faultMinute, minutes, paths, source } = row ?? {};
  return (
    [source?.kind, source?.namespace, source?.name].every((text) => typeof text === 'string') &&
    isCount(faultMinute) &&
    areMinutes(minutes) &&
    Array.isArray(paths) &&
    paths.every((each) => typeof each?.path === 'string' && areMinutes(each.minutes))
  );
}

/** A larger number is no minute that has a date. */
function isCount(value: unknown): boolean {
  return Number.isInteger(value) && Number(value) >= 0 && Number(value) < 2 ** 31;
}
