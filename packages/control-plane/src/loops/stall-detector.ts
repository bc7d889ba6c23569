import type { World } from '@berth/world';

const tickMs = 200;
/**
 * A tick that is later than this means that the process was stalled: its machine was suspended, or it got no CPU time.
 */
const stallMs = 1_000;

/**
 * Tracks since when this process has run without a stall. A stalled process receives no messages, and must not mistake
 * that for a failure of other machines.
 */
export class StallDetector implements Disposable {
  readonly #clock: World['clock'];
  readonly #ticking: Disposable;
  #sinceMonotonicMs: number;
  #seenMs: number;

  /** Time before `notBeforeMs`, on the monotonic clock, counts as a stall. */
  constructor({ clock, timers }: World, notBeforeMs: number = Number.NEGATIVE_INFINITY) {
    this.#clock = clock;
    this.#seenMs = clock.monotonicMs();
    this.#sinceMonotonicMs = Math.max(this.#seenMs, notBeforeMs);
    this.#ticking = timers.every(tickMs, () => this.#check());
  }

  /** Also correct when read before the first tick after a stall. */
  get sinceMonotonicMs(): number {
    this.#check();
    return this.#sinceMonotonicMs;
  }

  [Symbol.dispose](): void {
    this.#ticking[Symbol.dispose]();
  }

  #check(): void {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs - this.#seenMs > tickMs + stallMs) this.#sinceMonotonicMs = Math.max(this.#sinceMonotonicMs, nowMs);
    this.#seenMs = nowMs;
  }
}
