import { sectionReportBytesMax } from '@berth/api';
import type { ProxyDemand, ServiceDemand } from '@berth/api/ingress';
import { type HoldNotice, type HoldSubject, heldNoticeMs, openNoticeMs } from '@berth/proxy';
import type { World } from '@berth/world';
import { Gauge } from 'prom-client';

/** A Service counts as used for this long after a request, as in the traffic metrics. */
const windowMs = 30_000;
const heldLifetimeMs = 2.5 * heldNoticeMs;
/** Beyond this, the report has the Services with held requests, and is partial. */
const reportBytesMax = sectionReportBytesMax / 5;

export interface DemandInstruments {
  readonly ingressHeldRequests: Gauge<'namespace' | 'service'>;
}

export function demandInstruments(): DemandInstruments {
  return {
    ingressHeldRequests: new Gauge({
      name: 'berth_ingress_held_requests',
      help: "Requests that wait in this node's ingress proxy for a ready pod.",
      labelNames: ['namespace', 'service'],
      registers: [],
    }),
  };
}

interface Use {
  readonly subject: HoldSubject;
  readonly seenMs: number;
  /** By backend. */
  readonly notices: Map<string, { readonly held: number; readonly atMs: number }>;
}

/** Tracks which of the Services that can be woken have held, open or recent requests at the proxy. */
export class DemandMeter {
  readonly #metrics: DemandInstruments;
  readonly #clock: World['clock'];
  readonly #uses = new Map<string, Use>();
  #partialUntilMs = Number.NEGATIVE_INFINITY;

  constructor(metrics: DemandInstruments, clock: World['clock']) {
    this.#metrics = metrics;
    this.#clock = clock;
  }

  /** Call for a proxy that an earlier agent started. Its old workers have yet to report their open requests. */
  adopt(): void {
    this.#partialUntilMs = this.#clock.monotonicMs() + 2 * openNoticeMs;
  }

  /** Whether the next report may differ without a new reading. */
  get isHolding(): boolean {
    return this.#uses.values().some(({ notices }) => notices.size > 0);
  }

  used(subject: HoldSubject): Use {
    const key = `${subject.service.namespace}/${subject.service.name}`;
    const known = this.#uses.get(key);
    // The route of a held request is the one that wakes the workload.
    const isHeld = known !== undefined && known.notices.size > 0;
    const use = {
      subject: isHeld ? known.subject : subject,
      seenMs: this.#clock.monotonicMs(),
      notices: known?.notices ?? new Map(),
    };
    this.#uses.set(key, use);
    return use;
  }

  /** Returns true if the Service had no held request before. */
  take({ backend, held, ...subject }: HoldNotice): boolean {
    const { notices, seenMs } = this.used(subject);
    const isFirst = held > 0 && notices.size === 0;
    if (held > 0) notices.set(`${backend} ${subject.source.name}`, { held, atMs: seenMs });
    return isFirst;
  }

  current(): ProxyDemand {
    const nowMs = this.#clock.monotonicMs();
    const all: ServiceDemand[] = [];
    this.#metrics.ingressHeldRequests.reset();
    for (const [key, { notices, seenMs, subject }] of this.#uses) {
      for (const [backend, { atMs }] of notices) if (nowMs - atMs > heldLifetimeMs) notices.delete(backend);
      const held = notices.values().reduce((sum, notice) => sum + notice.held, 0);
      const { name: service, namespace } = subject.service;
      if (nowMs - seenMs > windowMs) this.#uses.delete(key);
      else all.push({ namespace, service, source: subject.source, held });
      if (held > 0) this.#metrics.ingressHeldRequests.set({ namespace, service }, held);
    }
    let bytes = 0;
    const services = all
      .sort((a, b) => Math.sign(b.held) - Math.sign(a.held))
      .filter((row) => {
        bytes += JSON.stringify(row).length;
        return bytes < reportBytesMax;
      });
    const isPartial = services.length < all.length || nowMs < this.#partialUntilMs;
    return { services, ...(isPartial && { isPartial }) };
  }
}
