import type { World } from '@berth/world';

/**
 * More ticks than this at once are a stall (rule 4.5.2 of the consensus notes): queued messages are processed first.
 */
const stallTicks = 3;

/**
 * Turns clock time into ticks. After a stall, the event loop polls twice before the tick is emitted, so that heartbeats
 * queued in the sockets are received before an election starts.
 */
export class Ticker {
  readonly #world: World;
  readonly #tickMs: number;
  readonly #tick: (elapsedTicks: number) => void;
  readonly #late: (lagMs: number) => void;
  readonly #timer: Disposable;
  #lastMs: number;
  #yielding = false;

  /** `late` is called with the delay of each tick, which can be negative. */
  constructor(world: World, tickMs: number, tick: (elapsedTicks: number) => void, late: (lagMs: number) => void) {
    this.#world = world;
    this.#tickMs = tickMs;
    this.#tick = tick;
    this.#late = late;
    this.#lastMs = world.clock.monotonicMs();
    this.#timer = world.timers.every(tickMs, () => this.#beat());
  }

  close(): void {
    this.#timer[Symbol.dispose]();
  }

  #beat(): void {
    if (this.#yielding) return;
    const gapMs = this.#world.clock.monotonicMs() - this.#lastMs;
    this.#late(gapMs - this.#tickMs);
    if (gapMs <= stallTicks * this.#tickMs) {
      this.#emitTick();
      return;
    }
    this.#yielding = true;
    this.#world.timers.soon(() =>
      this.#world.timers.soon(() => {
        this.#yielding = false;
        this.#emitTick();
      }),
    );
  }

  /** Whole ticks only; what is left over counts towards the next one. */
  #emitTick(): void {
    const now = this.#world.clock.monotonicMs();
    const elapsedTicks = Math.max(1, Math.round((now - this.#lastMs) / this.#tickMs));
    this.#lastMs = now;
    this.#tick(elapsedTicks);
  }
}
