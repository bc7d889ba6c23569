import type { TimePromise } from '../../system/support/promises.ts';

/** How often each row is measured. */
export interface Repetitions {
  readonly usual: number;
  /** Starts of a whole cluster take longest. */
  readonly starts: number;
}

export interface Row {
  readonly promise: TimePromise;
  readonly times: readonly number[];
}

/** Samples by guarantee, in the order of their first measurement. */
export class Series {
  readonly #times = new Map<TimePromise, number[]>();
  readonly #report: (line: string) => void;

  /** The callback receives one line for each measurement. */
  constructor(report: (line: string) => void) {
    this.#report = report;
  }

  get rows(): readonly Row[] {
    return [...this.#times].map(([promise, times]) => ({ promise, times }));
  }

  add(promise: TimePromise, milliseconds: number): void {
    this.#times.set(promise, [...(this.#times.get(promise) ?? []), milliseconds]);
    this.#report(`${promise.what}: ${Math.round(milliseconds)} ms`);
  }
}
