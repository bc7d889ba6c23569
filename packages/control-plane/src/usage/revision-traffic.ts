import { proxySection, type RevisionReading } from '@berth/api/ingress';
import type { RevisionTraffic } from '@berth/controllers';
import type { World } from '@berth/world';
import type { NodeReports } from '../sections/node-reports.ts';

/** Longer than the interval at which the Deployment controller adds the readings to a step. */
const retentionMs = 120_000;
const collectionGapMs = 500;

/**
 * Takes each reading once from the overlapping reports of the proxies. It lives for one leadership term, and skips the
 * first report of each node, which the previous leader may have counted. It works only while a canary asks for it.
 */
export class RevisionTrafficLog {
  readonly #reports: Pick<NodeReports, 'all'>;
  readonly #clock: World['clock'];
  /** The readings of each node's last report. */
  #known = new Map<string, ReadonlySet<number>>();
  readonly #byRevision = new Map<string, RevisionTraffic[]>();
  #collectedMs = Number.NEGATIVE_INFINITY;

  constructor(reports: Pick<NodeReports, 'all'>, clock: World['clock']) {
    this.#reports = reports;
    this.#clock = clock;
  }

  /** `replicaSet` is `namespace/name`. */
  of(replicaSet: string): readonly RevisionTraffic[] {
    if (this.#clock.monotonicMs() - this.#collectedMs >= collectionGapMs) this.#collect();
    return this.#byRevision.get(replicaSet) ?? [];
  }

  #collect(): void {
    this.#collectedMs = this.#clock.monotonicMs();
    const seenMs = this.#clock.wallMs();
    for (const [key, rows] of this.#byRevision) {
      const kept = rows.filter((row) => Math.abs(seenMs - row.seenMs) < retentionMs);
      if (kept.length === 0) this.#byRevision.delete(key);
      else this.#byRevision.set(key, kept);
    }
    const before = this.#known;
    this.#known = new Map();
    for (const [proxyNode, { report }] of this.#reports.all(proxySection)) {
      const readings = Array.isArray(report.revisions) ? report.revisions.filter(isValid) : [];
      this.#known.set(proxyNode, new Set(readings.map(({ id }) => id)));
      for (const { id, namespace, revision, zone, requests, errors, responseMs, sent, retried } of readings) {
        if (before.get(proxyNode)?.has(id) !== false) continue;
        const rows = this.#byRevision.get(`${namespace}/${revision}`) ?? [];
        rows.push({ seenMs, proxyNode, zone, requests, errors, responseMs, sent, retried });
        this.#byRevision.set(`${namespace}/${revision}`, rows);
      }
    }
  }
}

function isValid(row: RevisionReading | null): row is RevisionReading {
  return (
    row !== null &&
    [row.namespace, row.revision, row.zone].every((text) => typeof text === 'string' && text.length <= 253) &&
    [row.id, row.requests, row.errors, row.responseMs, row.sent ?? 0, row.retried ?? 0].every(
      (count) => Number.isSafeInteger(count) && count >= 0,
    ) &&
    row.errors <= row.requests
  );
}
