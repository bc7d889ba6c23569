import type { World } from '@berth/world';

/** A burst of changes, such as the slices of a rolling update, becomes one update. */
export const coalesceMs = 20;
/** A server's budget for changes and acknowledgements of heartbeats. */
const messagesPerSecondMax = 500;

/** The time in which a server can send one message to each of its sessions. */
export function tickMsOf(sessionCount: number): number {
  return (sessionCount * 1_000) / messagesPerSecondMax;
}

/** Collects the changes of all sections for one tick, so that all sessions need the same few differences. */
export class PacedAnnouncer implements Disposable {
  readonly #world: World;
  readonly #tickMs: () => number;
  readonly #announce: () => void;
  #collected: { readonly timers: DisposableStack; readonly announced: PromiseWithResolvers<void> } | undefined;
  #lastMs = Number.NEGATIVE_INFINITY;

  constructor(world: World, tickMs: () => number, announce: () => void) {
    this.#world = world;
    this.#tickMs = tickMs;
    this.#announce = announce;
  }

  changed(): void {
    if (this.#collected !== undefined) return;
    this.#collected = { timers: new DisposableStack(), announced: Promise.withResolvers() };
    this.#flushAfter(Math.max(coalesceMs, this.#remainingMs(1)));
  }

  /** Announces the collected changes now. */
  flush(): void {
    if (this.#collected === undefined) return;
    this[Symbol.dispose]();
    this.#lastMs = this.#world.clock.monotonicMs();
    this.#announce();
  }

  /** Announces the collected changes when this share of the tick has passed. Undefined if there is nothing to wait for. */
  hurry(share: number): Promise<void> | undefined {
    const remainingMs = this.#remainingMs(share);
    if (remainingMs <= coalesceMs) this.flush();
    else if (share < 1) this.#flushAfter(remainingMs);
    return this.#collected?.announced.promise;
  }

  [Symbol.dispose](): void {
    this.#collected?.timers.dispose();
    this.#collected?.announced.resolve();
    this.#collected = undefined;
  }

  #flushAfter(delayMs: number): void {
    this.#collected?.timers.use(this.#world.timers.after(delayMs, () => this.flush()));
  }

  #remainingMs(share: number): number {
    return this.#lastMs + share * this.#tickMs() - this.#world.clock.monotonicMs();
  }
}
