import { proxySection, type ServiceDemand } from '@berth/api/ingress';
import type { DemandReadings } from '@berth/controllers';
import type { NodeReports } from '../sections/node-reports.ts';

export type DemandReports = Pick<NodeReports, 'all'> & Partial<Pick<NodeReports, 'onChange'>>;

/** The Services that can be woken and have requests, according to the latest report of each proxy. */
export class DemandDirectory implements DemandReadings, Disposable {
  readonly #reports: DemandReports;
  readonly #subscription: Disposable | undefined;
  readonly #byNode = new Map<string, readonly ServiceDemand[]>();
  readonly #byNamespace = new Map<string, Set<ServiceDemand>>();
  readonly #listeners = new Set<(serviceKey: string) => void>();

  constructor(reports: DemandReports) {
    this.#reports = reports;
    this.#subscription = reports.onChange?.(proxySection, (nodeName) => this.#read(nodeName));
    for (const nodeName of reports.all(proxySection).keys()) this.#read(nodeName);
  }

  [Symbol.dispose](): void {
    this.#subscription?.[Symbol.dispose]();
  }

  inNamespace(namespace: string): readonly ServiceDemand[] {
    return [...(this.#byNamespace.get(namespace) ?? [])];
  }

  isComplete(nodeName: string): boolean {
    const demand = this.#reports.all(proxySection).get(nodeName)?.report.demand;
    return Array.isArray(demand?.services) && demand.isPartial !== true;
  }

  /** Calls the listener with `namespace/name` when a proxy begins to hold requests for the Service. */
  onHeld(listener: (serviceKey: string) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  #read(nodeName: string): void {
    const before = this.#byNode.get(nodeName) ?? [];
    const listed = this.#reports.all(proxySection).get(nodeName)?.report.demand?.services;
    const rows = Array.isArray(listed) ? listed.filter(isValid) : [];
    for (const row of before) {
      const own = this.#byNamespace.get(row.namespace);
      if (own?.delete(row) === true && own.size === 0) this.#byNamespace.delete(row.namespace);
    }
    for (const row of rows)
      this.#byNamespace.set(row.namespace, (this.#byNamespace.get(row.namespace) ?? new Set()).add(row));
    if (rows.length === 0) this.#byNode.delete(nodeName);
    else this.#byNode.set(nodeName, rows);
    for (const key of heldServices(rows).difference(heldServices(before)))
      for (const listener of this.#listeners) listener(key);
  }
}

function heldServices(rows: readonly ServiceDemand[]): ReadonlySet<string> {
  return new Set(rows.flatMap(({ held, namespace, service }) => (held > 0 ? `${namespace}/${service}` : [])));
}

function isValid(row: ServiceDemand | null): row is ServiceDemand {
  const names = [row?.namespace, row?.service, row?.source?.kind, row?.source?.namespace, row?.source?.name];
  return names.every((name) => typeof name === 'string' && /^[\w.-]{1,253}$/.test(name)) && Number.isFinite(row?.held);
}
