import type { SectionEntries } from '@berth/api';
import { type ProxyEndpoints, type ProxySectionEntry, proxySection } from '@berth/api/ingress';
import { agentParts } from '@berth/node-agent';
import type { World } from '@berth/world';
import { sleeperName } from '../scenario/scenario.ts';

export interface ModelRequest {
  readonly arrivedMs: number;
  /** How long it stays open once a pod has it, as a WebSocket does. */
  readonly openMs: number;
  servedMs?: number;
}

const subject = { source: { kind: 'Ingress', ...sleeperName }, service: sleeperName };
const tickMs = 1_000;

/** HAProxy with the one route of a run. It holds requests as the real one does, and outlasts its agent. */
export class ModelProxy {
  readonly requests: Set<ModelRequest> = new Set();
  /** Undefined while the proxy has no route. */
  entry: ProxyEndpoints | undefined;
  readonly #nowMs: () => number;
  #notify: (() => void) | undefined;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  losePower(): void {
    this.requests.clear();
    this.entry = undefined;
  }

  /** Returns false if the response is 503 at once. */
  take(openMs: number): boolean {
    if (this.entry?.wakes !== true && (this.entry?.endpoints.length ?? 0) === 0) return false;
    this.requests.add({ arrivedMs: this.#nowMs(), openMs });
    this.#release();
    this.#notify?.();
    return true;
  }

  /** Connects a new agent, which reports the requests through the product's meter. */
  attach(sections: agentParts.NodeSections, world: World): void {
    const meter = new agentParts.DemandMeter(agentParts.agentInstruments(), world.clock);
    if (this.entry !== undefined) meter.adopt();
    let timer: Disposable | undefined;
    let reported: string | undefined;
    const report = (): void => {
      const held = [...this.requests].filter(({ servedMs }) => servedMs === undefined).length;
      if (this.requests.size > 0) meter.take({ ...subject, backend: 'route', held });
      for (const request of this.requests)
        if (this.#nowMs() >= (request.servedMs ?? Number.POSITIVE_INFINITY) + request.openMs)
          this.requests.delete(request);
      const status = { state: 'ready', ports: [], challenges: [], faults: {}, holds: true } as const;
      const next = { traffic: [], ...(this.entry && { status, demand: meter.current() }) };
      if (JSON.stringify(next) !== reported) sections.report(proxySection, next);
      reported = JSON.stringify(next);
    };
    this.#notify = () => void (timer && world.timers.after(1, report));
    sections.subscribe(proxySection, (entries: SectionEntries<ProxySectionEntry>) => {
      this.entry = entries.values().find((entry) => entry.kind === 'endpoints');
      if (this.entry === undefined && timer === undefined) return;
      if (this.entry === undefined) this.requests.clear();
      this.#release();
      timer?.[Symbol.dispose]();
      timer = this.entry && world.timers.every(tickMs, report);
      report();
    });
  }

  #release(): void {
    if ((this.entry?.endpoints.length ?? 0) > 0)
      for (const request of this.requests) request.servedMs ??= this.#nowMs();
  }
}
