import type { World } from '@berth/world';

/** Level-triggered loops requeue as needed, and much longer delays would overflow the event loop's timers. */
const longestDelayMs = 3_600_000;

interface Delayed {
  readonly dueMs: number;
  readonly timer: Disposable;
}

/**
 * A FIFO queue of keys without duplicates. A key that is added while it is being processed is queued again afterwards,
 * so no change is lost and no key is processed concurrently.
 */
export class WorkQueue implements Disposable {
  readonly #world: World;
  readonly #onArrival: () => void;
  readonly #waiting = new Set<string>();
  /** Stays at the oldest key. A new iterator would first pass over the places of all keys that were taken. */
  readonly #oldest = this.#waiting.values();
  readonly #working = new Set<string>();
  readonly #throttled = new Map<string, Disposable>();
  readonly #dirty = new Set<string>();
  readonly #delayed = new Map<string, Delayed>();

  /** `onArrival` is called when there is something to take. */
  constructor(world: World, onArrival: () => void) {
    this.#world = world;
    this.#onArrival = onArrival;
  }

  /** Keys that could be taken now. */
  get depth(): number {
    return this.#waiting.size;
  }

  get working(): number {
    return this.#working.size;
  }

  get throttled(): number {
    return this.#throttled.size;
  }

  add(key: string): void {
    if (this.#working.has(key) || this.#throttled.has(key)) {
      this.#dirty.add(key);
      return;
    }
    this.#waiting.add(key);
    this.#onArrival();
  }

  /** Adds a key after a delay. If a key has several delays, the earliest applies. */
  addAfter(key: string, delayMs: number): void {
    const { clock, timers } = this.#world;
    const waitMs = Math.max(0, Math.min(delayMs, longestDelayMs));
    const dueMs = clock.monotonicMs() + waitMs;
    const earlier = this.#delayed.get(key);
    if (earlier !== undefined && earlier.dueMs <= dueMs) return;
    earlier?.timer[Symbol.dispose]();
    const timer = timers.after(waitMs, () => {
      this.#delayed.delete(key);
      this.add(key);
    });
    this.#delayed.set(key, { dueMs, timer });
  }

  /** Takes the key that has waited longest. The caller must always call `done` with it. */
  take(): string | undefined {
    // An iterator that has reached the end would ignore later keys.
    const key = this.#waiting.size > 0 ? this.#oldest.next().value : undefined;
    if (key === undefined) return undefined;
    this.#waiting.delete(key);
    this.#working.add(key);
    return key;
  }

  /** Marks a key as processed. It is not returned again for `throttleMs`. */
  done(key: string, throttleMs = 0): void {
    this.#working.delete(key);
    if (throttleMs > 0)
      this.#throttled.set(
        key,
        this.#world.timers.after(throttleMs, () => this.#release(key)),
      );
    else this.#release(key);
  }

  #release(key: string): void {
    this.#throttled.delete(key);
    if (this.#dirty.delete(key)) this.add(key);
  }

  /** Drops all waiting keys. Keys in progress are not affected. */
  [Symbol.dispose](): void {
    for (const { timer } of this.#delayed.values()) timer[Symbol.dispose]();
    for (const timer of this.#throttled.values()) timer[Symbol.dispose]();
    this.#throttled.clear();
    this.#delayed.clear();
    this.#waiting.clear();
    this.#dirty.clear();
  }
}
