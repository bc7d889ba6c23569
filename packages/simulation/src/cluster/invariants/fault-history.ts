import type { Fault } from '../scenario/scenario.ts';

/** Retransmissions and back-offs prolong a fault by at most this time. */
const aftermathMs = 15_000;
/** The age of the newest change that a controller may not know of while no fault acts on the servers. */
const quietLagMs = 1_500;

/** These faults delay the controllers, but leave no doubt about which writes were applied. */
export const delayingFaults: readonly Fault['kind'][] = [
  'lost-answers',
  'rejected-writes',
  'lagging-cache',
  'stalling-cache',
];

interface Entry {
  readonly kind: Fault['kind'];
  readonly hosts: readonly string[];
  endMs: number;
}

/** Knows which hosts are free of faults. The invariants can demand more of them, such as timely reactions. */
export class FaultHistory {
  readonly #nowMs: () => number;
  readonly #entries: Entry[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** Dispose of the result when the fault ends. */
  begin(kind: Fault['kind'], hosts: readonly string[]): Disposable {
    const entry = { kind, hosts, endMs: Number.POSITIVE_INFINITY };
    this.#entries.push(entry);
    return { [Symbol.dispose]: () => void Object.assign(entry, { endMs: this.#nowMs() }) };
  }

  /** Whether no recent fault has acted on a server or on one of these nodes. */
  isQuiet(nodes: readonly string[] | 'all' = [], ignored: readonly Fault['kind'][] = []): boolean {
    const isMeant = (host: string): boolean => nodes === 'all' || host.startsWith('server-') || nodes.includes(host);
    const sinceMs = this.#nowMs() - aftermathMs;
    return !this.#entries.some(
      ({ endMs, hosts, kind }) => endMs > sinceMs && !ignored.includes(kind) && hosts.some(isMeant),
    );
  }

  /** False while the agent of the node is stopped. */
  isReachable(node: string): boolean {
    const isDown = ({ endMs, hosts, kind }: Entry): boolean =>
      (kind === 'kill' || kind === 'power-loss') && endMs > this.#nowMs() && hosts.includes(node);
    return !this.#entries.some(isDown);
  }

  hasOccurred(...kinds: readonly Fault['kind'][]): boolean {
    return this.#entries.some(({ kind }) => kinds.includes(kind));
  }

  /** Whether the controllers must know of a change that was committed at this time. */
  isKnown(atMs: number | undefined): boolean {
    return atMs === undefined || this.#nowMs() - atMs > (this.isQuiet() ? quietLagMs : aftermathMs);
  }
}
