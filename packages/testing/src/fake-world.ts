import { createHash } from 'node:crypto';
import type { Clock, Random, Timers, World } from '@berth/world';

interface Alarm {
  readonly dueMs: number;
  readonly run: () => void;
}

const epochMs = 1_700_000_000_000;

/** A world whose time moves only when a test moves it. */
export class FakeWorld implements World {
  #nowMs = epochMs;
  readonly #alarms = new Set<Alarm>();
  #drawn: number;

  /** The offset of the wall clock from the true time. */
  wallErrorMs = 0;

  constructor(seed = 0) {
    this.#drawn = seed * 2 ** 20;
  }

  readonly clock: Clock = {
    monotonicMs: () => this.#nowMs - epochMs,
    wallMs: () => this.#nowMs + this.wallErrorMs,
  };

  readonly timers: Timers = {
    after: (delayMs: number, run: () => void) => this.#set(delayMs, run),
    soon: (run) => void setImmediate(run),
    every: (intervalMs: number, run: () => void) => {
      let alarm: Disposable;
      const again = () => {
        alarm = this.#set(intervalMs, again);
        run();
      };
      alarm = this.#set(intervalMs, again);
      return { [Symbol.dispose]: () => alarm[Symbol.dispose]() };
    },
    sleep: (delayMs: number, signal?: AbortSignal) =>
      new Promise((resolve, reject) => {
        if (signal?.aborted) return reject(signal.reason);
        const alarm = this.#set(delayMs, resolve);
        signal?.addEventListener('abort', () => {
          alarm[Symbol.dispose]();
          reject(signal.reason);
        });
      }),
  };

  readonly random: Random = {
    bytes: (count: number) => this.#draw(count),
    integer: (below: number) => Buffer.from(this.#draw(4)).readUInt32BE(0) % below,
    uuid: () => {
      const hex = Buffer.from(this.#draw(16)).toString('hex');
      return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20)}`;
    },
  };

  /** The number of pending timers. */
  get waiting(): number {
    return this.#alarms.size;
  }

  /** Advances the time and runs all due timers in order. */
  async advance(ms: number): Promise<void> {
    const endMs = this.#nowMs + ms;
    await this.settle();
    for (;;) {
      let next: Alarm | undefined;
      for (const alarm of this.#alarms) if (next === undefined || alarm.dueMs < next.dueMs) next = alarm;
      if (next === undefined || next.dueMs > endMs) break;
      this.#alarms.delete(next);
      this.#nowMs = Math.max(this.#nowMs, next.dueMs);
      next.run();
      await this.settle();
    }
    this.#nowMs = endMs;
  }

  /** Lets pending promise callbacks run. */
  async settle(): Promise<void> {
    for (let turn = 0; turn < 3; turn += 1) await new Promise((resolve) => setImmediate(resolve));
  }

  /** Moves the time without running timers, as in a process that gets no CPU time. They run with the next `advance`. */
  stall(ms: number): void {
    this.#nowMs += ms;
  }

  #set(delayMs: number, run: () => void): Disposable {
    const alarm = { dueMs: this.#nowMs + delayMs, run };
    this.#alarms.add(alarm);
    return { [Symbol.dispose]: () => this.#alarms.delete(alarm) };
  }

  #draw(count: number): Uint8Array {
    this.#drawn += 1;
    return createHash('sha256').update(String(this.#drawn)).digest().subarray(0, count);
  }
}
