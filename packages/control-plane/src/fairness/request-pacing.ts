import { setImmediate } from 'node:timers';
import type { Clock } from '@berth/world';
import type { ShareHolder } from './user-shares.ts';

/** Requests that arrive after one turn of the event loop has lasted this long are deferred to later turns. */
const turnMsMax = 20;
/** The number of deferred requests that start in one turn. */
const requestsPerTurn = 32;

const newConnection: ShareHolder = { name: 'new connection', isExempt: false };
const unidentified: ShareHolder = { name: 'unidentified', isExempt: false };

/**
 * Keeps event loop turns short when thousands of requests arrive at once, so that node heartbeats are still handled.
 * Even a rejection costs CPU time, and Node reads all ready sockets before it runs a timer. Pacing precedes
 * authentication, so a request is attributed to the previous user of its connection. Users take turns, and exempt users
 * never wait.
 */
export class RequestPacing {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #holders = new WeakMap<object, ShareHolder>();
  readonly #waiting = new Map<string, Set<() => void>>();
  /** When the first request of this turn began. */
  #turnStartedMs: number | undefined;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** Undefined when a request on this connection may begin at once. */
  turnOf(connection: object): Promise<void> | undefined {
    const holder = this.#holders.get(connection) ?? newConnection;
    if (holder.isExempt) return undefined;
    if (holder === newConnection) this.#holders.set(connection, unidentified);
    const nowMs = this.#clock.monotonicMs();
    const startedMs = this.#turnStartedMs ?? this.#beginTurn(nowMs);
    if (this.#waiting.size === 0 && nowMs - startedMs < turnMsMax) return undefined;
    const waiters = this.#waiting.get(holder.name) ?? new Set();
    this.#waiting.set(holder.name, waiters);
    return new Promise((resolve) => waiters.add(resolve));
  }

  identified(connection: object, holder: ShareHolder): void {
    this.#holders.set(connection, holder);
  }

  #beginTurn(nowMs: number): number {
    this.#turnStartedMs = nowMs;
    setImmediate(() => this.#endTurn());
    return nowMs;
  }

  #endTurn(): void {
    this.#turnStartedMs = undefined;
    let left = requestsPerTurn;
    // A user with more requests is put at the end, where this loop reaches them again.
    for (const [name, waiters] of this.#waiting) {
      if (left-- === 0) break;
      const [resolve] = waiters;
      this.#waiting.delete(name);
      if (resolve !== undefined) waiters.delete(resolve);
      if (waiters.size > 0) this.#waiting.set(name, waiters);
      resolve?.();
    }
    if (this.#waiting.size > 0) this.#beginTurn(this.#clock.monotonicMs());
  }
}
