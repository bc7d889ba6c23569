import { onSharedTick } from './shared-tick.ts';
import type { Timers } from './timers.ts';
import type { World } from './world.ts';

const tickMs = 200;
/** Ticks of a process that has enough CPU time are less late than this. */
const jitterMs = 50;
/**
 * A tick that is later than this means that the process was stalled: its machine was suspended, or it got no CPU time.
 */
const stallMs = 1_000;
/** Older delays are forgotten. This is longer than the grace period of a flapping node takes on a slow server. */
const delaysKeptMs = 180_000;

/**
 * Tracks when this process did not run. A stalled process receives no messages, and must not mistake that for a failure
 * of other machines. Its results are also correct when they are read before the first tick after a stall.
 */
export class StallDetector implements Disposable {
  readonly #clock: World['clock'];
  readonly #ticking: Disposable;
  #sinceMonotonicMs: number;
  #tickedMs: number;
  /** The times between when a tick was due and when it ran, oldest first. */
  readonly #delays: { readonly fromMs: number; readonly toMs: number }[] = [];

  /** Time before `notBeforeMs`, on the monotonic clock, counts as a stall. */
  constructor({ clock, timers }: Pick<World, 'clock' | 'timers'>, notBeforeMs: number = Number.NEGATIVE_INFINITY) {
    this.#clock = clock;
    this.#tickedMs = clock.monotonicMs();
    this.#sinceMonotonicMs = Math.max(this.#tickedMs, notBeforeMs);
    this.#ticking = onSharedTick(timers, tickMs, () => this.#tick());
  }

  /** Since when this process has run without a stall of more than a second. */
  get sinceMonotonicMs(): number {
    const nowMs = this.#clock.monotonicMs();
    return Math.max(this.#sinceMonotonicMs, nowMs - this.#tickedMs > tickMs + stallMs ? nowMs : 0);
  }

  /** The sum of all stalls since that time, including the short ones. */
  stalledMsSince(monotonicMs: number): number {
    let sumMs = 0;
    for (const { fromMs, toMs } of [...this.#delays, this.#currentDelay()])
      sumMs += Math.max(0, toMs - Math.max(fromMs, monotonicMs));
    return sumMs;
  }

  [Symbol.dispose](): void {
    this.#ticking[Symbol.dispose]();
  }

  #currentDelay(): { readonly fromMs: number; readonly toMs: number } {
    return { fromMs: this.#tickedMs + tickMs + jitterMs, toMs: this.#clock.monotonicMs() };
  }

  #tick(): void {
    const delay = this.#currentDelay();
    if (delay.toMs > delay.fromMs) this.#delays.push(delay);
    while ((this.#delays[0]?.toMs ?? delay.toMs) < delay.toMs - delaysKeptMs) this.#delays.shift();
    this.#sinceMonotonicMs = this.sinceMonotonicMs;
    this.#tickedMs = delay.toMs;
  }
}

/**
 * A timeout for the response of another process. It counts ticks instead of time, so that after a stall this process
 * reads what has arrived before it gives up.
 */
export function responseTimeout(timers: Timers, limitMs: number, run: () => void): Disposable {
  let ticksLeft = Math.max(1, Math.ceil(limitMs / tickMs));
  const ticking = timers.every(limitMs / ticksLeft, () => {
    if (--ticksLeft > 0) return;
    ticking[Symbol.dispose]();
    run();
  });
  return ticking;
}
