import { setImmediate } from 'node:timers';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { Clock } from './clock.ts';
import { EventQueue } from './event-queue.ts';
import type { Random } from './random.ts';
import { realWorld } from './real-world.ts';
import { SeededRandom } from './seeded-random.ts';
import type { Timers } from './timers.ts';
import type { World } from './world.ts';

export interface VirtualWorldOptions {
  readonly seed: number;
  /** The wall clock at the start. Default: the beginning of 2026. */
  readonly startWallMs?: number;
  /**
   * Reading the monotonic clock takes a seeded time of up to this many microseconds, so that loops that work in time
   * slices yield. Default: 10.
   */
  readonly clockReadUs?: number;
}

interface Pacing {
  readonly real: World;
  /** Virtual time minus real time. */
  offsetMs: number;
  alarm: { readonly atUs: number; readonly timer: Disposable } | undefined;
}

/**
 * A world with virtual time and seeded randomness. Each timer runs in its own turn of the event loop, after all
 * promises that the previous one resolved. Asynchronous code without real I/O therefore runs deterministically.
 */
export class VirtualWorld implements World {
  readonly clock: Clock;
  readonly timers: Timers = timersOver((delayMs, run) => this.#after(delayMs, run));
  readonly random: Random;
  readonly #seed: number;
  readonly #queue = new EventQueue();
  #pendingTimers = 0;
  #pacing: Pacing | undefined;
  /** The number of `runUntil` calls in progress. Pacing pauses while there is one. */
  #runs = 0;

  constructor({ clockReadUs = 10, seed, startWallMs = Date.UTC(2026, 0, 1) }: VirtualWorldOptions) {
    this.#seed = seed;
    this.random = this.randomOf('world');
    const readCosts = new SeededRandom(seed, 'clock');
    this.clock = {
      monotonicMs: () => {
        const isPaced = this.#pacing !== undefined && this.#runs === 0;
        if (clockReadUs > 0 && !isPaced) this.#queue.advanceTo(this.#queue.nowUs + readCosts.between(1, clockReadUs));
        return this.nowMs;
      },
      wallMs: () => startWallMs + Math.floor(this.nowMs),
    };
  }

  /** The virtual time since the start. Unlike reading the clock, this takes no time. */
  get nowMs(): number {
    const pacing = this.#pacing;
    if (pacing !== undefined && this.#runs === 0)
      this.#queue.advanceTo(Math.round((pacing.real.clock.monotonicMs() + pacing.offsetMs) * 1000));
    return this.#queue.nowUs / 1000;
  }

  /** The timers that have neither run nor been disposed. */
  get pendingTimers(): number {
    return this.#pendingTimers;
  }

  /** The number of events so far. */
  get executed(): number {
    return this.#queue.executed;
  }

  /** An independent stream, so that an extra call in one part of a simulation does not change the others. */
  randomOf(stream: string): Random {
    return randomOver(new SeededRandom(this.#seed, stream));
  }

  /** Advances the time as fast as possible. */
  async runFor(durationMs: number): Promise<void> {
    await this.runUntil(() => false, durationMs);
  }

  /** Advances the time until `isDone` holds, which is checked after every event. Resolves to false after `limitMs`. */
  async runUntil(isDone: () => boolean, limitMs: number): Promise<boolean> {
    const queue = this.#queue;
    const endUs = Math.round((this.nowMs + limitMs) * 1000);
    this.#runs++;
    try {
      return await repeatInTurns(() => {
        if (isDone()) return true;
        if (this.#runDue(endUs)) return undefined;
        if (Number.isFinite(endUs)) queue.advanceTo(endUs);
        return false;
      });
    } finally {
      const pacing = this.#pacing;
      if (pacing !== undefined) pacing.offsetMs = queue.nowUs / 1000 - pacing.real.clock.monotonicMs();
      this.#runs--;
      this.#setAlarm({ isOutdated: true });
    }
  }

  /** Advances the time until the promise settles. Rejects if it has not after `limitMs`. */
  async run<T>(work: Promise<T>, limitMs = 3_600_000): Promise<T> {
    let isSettled = false;
    const settle = (): void => {
      isSettled = true;
    };
    work.then(settle, settle);
    if (await this.runUntil(() => isSettled, limitMs)) return await work;
    throw new Error(`the operation did not finish within ${limitMs / 1000} s of virtual time`);
  }

  /** Lets the time follow real time until disposed, for a world with real clients. `runFor` still jumps ahead. */
  pace(real: World = realWorld): Disposable {
    const pacing: Pacing = { real, offsetMs: this.nowMs - real.clock.monotonicMs(), alarm: undefined };
    this.#pacing = pacing;
    this.#setAlarm();
    return {
      [Symbol.dispose]: () => {
        pacing.alarm?.timer[Symbol.dispose]();
        this.#pacing = undefined;
      },
    };
  }

  #after(delayMs: number, run: () => void): Disposable {
    let pending: (() => void) | undefined = run;
    const end = (): void => {
      if (pending !== undefined) this.#pendingTimers--;
      pending = undefined;
    };
    this.#pendingTimers++;
    this.#queue.at((this.nowMs + delayMs) * 1000, () => {
      const due = pending;
      end();
      due?.();
    });
    this.#setAlarm();
    return { [Symbol.dispose]: end };
  }

  /** Runs the earliest event, if it is due at `untilUs`. */
  #runDue(untilUs: number): boolean {
    const { nextUs } = this.#queue;
    return nextUs !== undefined && nextUs <= untilUs && this.#queue.runNext();
  }

  /** While paced, one real timer waits for the earliest event. */
  #setAlarm({ isOutdated = false } = {}): void {
    const pacing = this.#pacing;
    const atUs = this.#queue.nextUs;
    if (pacing === undefined || atUs === undefined || this.#runs > 0) return;
    if (!isOutdated && pacing.alarm !== undefined && pacing.alarm.atUs <= atUs) return;
    pacing.alarm?.timer[Symbol.dispose]();
    const delayMs = Math.max(0, Math.ceil(atUs / 1000 - this.nowMs));
    pacing.alarm = { atUs, timer: pacing.real.timers.after(delayMs, () => void this.#runOverdue(pacing)) };
  }

  async #runOverdue(pacing: Pacing): Promise<void> {
    while (this.#pacing === pacing && this.#runs === 0 && this.#runDue(this.nowMs * 1000)) await nextTurn();
    this.#setAlarm({ isOutdated: true });
  }
}

/** Node.js settles all promises between two immediates, so one iteration of the event loop can run several events. */
const turnsPerIteration = 32;

/** Calls `step`, each time after all promises of the previous call have settled, until it returns a result. */
function repeatInTurns<T>(step: () => T | undefined): Promise<T> {
  return new Promise((resolve, reject) => {
    let isOver = false;
    const turn = (): void => {
      if (isOver) return;
      isOver = true;
      try {
        const result = step();
        isOver = result !== undefined;
        if (result === undefined) setImmediate(turn);
        else resolve(result);
      } catch (error) {
        reject(error);
      }
    };
    for (let count = 0; count < turnsPerIteration; count++) setImmediate(turn);
  });
}

/** Builds all timers on one-shot timers. A simulated process wraps `after`, so that its timers end when it dies. */
export function timersOver(after: Timers['after']): Timers {
  return {
    after,
    soon: (run) => after(0, run),
    every(intervalMs, run) {
      const tick = (): void => {
        timer = after(intervalMs, tick);
        run();
      };
      let timer = after(intervalMs, tick);
      return { [Symbol.dispose]: () => timer[Symbol.dispose]() };
    },
    sleep: (delayMs, signal) =>
      new Promise((resolve, reject) => {
        signal?.throwIfAborted();
        const abort = (): void => {
          timer[Symbol.dispose]();
          reject(signal?.reason);
        };
        const timer = after(delayMs, () => {
          signal?.removeEventListener('abort', abort);
          resolve();
        });
        signal?.addEventListener('abort', abort, { once: true });
      }),
  };
}

function randomOver(source: SeededRandom): Random {
  const bytes = (count: number): Buffer => Buffer.from(Array.from({ length: count }, () => source.uint32() & 0xff));
  return {
    bytes,
    integer: (below) => source.between(0, below - 1),
    uuid() {
      const hex = bytes(16).toString('hex');
      return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-4${hex.slice(13, 16)}-a${hex.slice(17, 20)}-${hex.slice(20)}`;
    },
  };
}
