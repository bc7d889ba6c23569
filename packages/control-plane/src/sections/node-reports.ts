import type { Section } from '@berth/api';
import type { serverV1 } from '@berth/wire';
import type { World } from '@berth/world';

export interface NodeReport<Report> {
  /** As the agent sent it. A node can send any JSON value, so validate what you use. */
  readonly report: Report;
  /** When the report arrived or last changed, on this server's monotonic clock. */
  readonly receivedMs: number;
}

interface StoredReport extends NodeReport<unknown> {
  readonly json: string;
  refreshedMs: number;
}

/** The server with a node's session shares the node's reports again at this interval. */
export const reportRefreshMs = 10_000;
/** A report is forgotten this long after its last refresh. */
const reportLifetimeMs = 30_000;

/** The latest section reports of all nodes. Each server receives them from its own agents and from the other servers. */
export class NodeReports {
  readonly #world: Pick<World, 'clock'>;
  readonly #sections = new Map<string, Map<string, StoredReport>>();
  readonly #listeners = new Map<string, Set<(nodeName: string) => void>>();

  constructor(world: Pick<World, 'clock'>) {
    this.#world = world;
  }

  get<Report>(section: Section<unknown, Report>, nodeName: string): NodeReport<Report> | undefined {
    return this.all(section).get(nodeName);
  }

  /** A live view, by node name. */
  all<Report>({ name }: Section<unknown, Report>): ReadonlyMap<string, NodeReport<Report>> {
    return this.#reportsOf(name) as ReadonlyMap<string, NodeReport<Report>>;
  }

  /** Calls the listener when a node's report for the section arrives, changes or expires. */
  onChange({ name }: Section<unknown, unknown>, listener: (nodeName: string) => void): Disposable {
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners.add(listener));
    return { [Symbol.dispose]: () => void listeners.delete(listener) };
  }

  /** Returns false if the report is not a JSON object. */
  put({ json, nodeName, section }: serverV1.SharedReport): boolean {
    const reports = this.#reportsOf(section);
    const nowMs = this.#world.clock.monotonicMs();
    const known = reports.get(nodeName);
    if (known?.json === json) {
      known.refreshedMs = nowMs;
      return true;
    }
    const report = parseObject(json);
    if (report === undefined) return false;
    reports.set(nodeName, { report, json, receivedMs: nowMs, refreshedMs: nowMs });
    this.#notify(section, nodeName);
    return true;
  }

  /** Forgets expired reports. Keeps and returns those of this server's agents that still know the section. */
  refresh(isReporting: (nodeName: string, section: string) => boolean): readonly serverV1.SharedReport[] {
    const nowMs = this.#world.clock.monotonicMs();
    const own: serverV1.SharedReport[] = [];
    for (const [section, reports] of this.#sections)
      for (const [nodeName, stored] of reports) {
        if (isReporting(nodeName, section)) {
          stored.refreshedMs = nowMs;
          own.push({ nodeName, section, json: stored.json });
        } else if (nowMs - stored.refreshedMs > reportLifetimeMs) {
          reports.delete(nodeName);
          this.#notify(section, nodeName);
        }
      }
    return own;
  }

  #reportsOf(section: string): Map<string, StoredReport> {
    const reports = this.#sections.get(section) ?? new Map<string, StoredReport>();
    this.#sections.set(section, reports);
    return reports;
  }

  #notify(section: string, nodeName: string): void {
    for (const listener of this.#listeners.get(section) ?? []) listener(nodeName);
  }
}

function parseObject(json: string): object | undefined {
  try {
    const value: unknown = JSON.parse(json);
    return typeof value === 'object' && value !== null ? value : undefined;
  } catch {
    return undefined;
  }
}
