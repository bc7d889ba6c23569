import type { Clock } from './clock.ts';
import { type WorkEffect, type WorkName, workTable } from './work-table.ts';

/** A failure is lasting after this many attempts in a row, if they span this time. */
const lastingAttempts = 3;
const lastingMs = 10_000;
/** A summary counts further failures without their text. */
const namedMax = 4;

interface Failure {
  readonly sinceMs: number;
  readonly attempts: number;
}

/** The failing work of one agent or server. `WorkStatus` writes it, and uses itself as the key. */
export class FailureRegistry {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #failing = new Map<object, Failure>();
  readonly #lasting = new Map<object, { readonly name: WorkName; readonly problem: string }>();
  readonly #listeners = new Set<() => void>();

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
  }

  /** The lasting failures with this effect, in one message. Undefined if there is none. */
  summary(effect: WorkEffect): string | undefined {
    const all = [...this.#lasting.values()].filter(({ name }) => workTable[name].effect === effect);
    // One of each name, so that the log files of many containers cannot hide other work.
    const named = [...new Map(all.map(({ name, problem }) => [name, problem])).values()].sort().slice(0, namedMax);
    if (all.length > named.length) named.push(`and ${all.length - named.length} more`);
    return all.length === 0 ? undefined : named.join('; ');
  }

  /** Calls the listener when a lasting failure begins, changes or ends. */
  onChange(listener: () => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  record(key: object, name: WorkName, problem: string): void {
    const nowMs = this.#clock.monotonicMs();
    const { sinceMs = nowMs, attempts = 0 } = this.#failing.get(key) ?? {};
    this.#failing.set(key, { sinceMs, attempts: attempts + 1 });
    const isLasting = attempts + 1 >= lastingAttempts && nowMs - sinceMs >= lastingMs;
    if (!isLasting || this.#lasting.get(key)?.problem === problem) return;
    this.#lasting.set(key, { name, problem });
    for (const listener of this.#listeners) listener();
  }

  clear(key: object): void {
    this.#failing.delete(key);
    if (this.#lasting.delete(key)) for (const listener of this.#listeners) listener();
  }
}
