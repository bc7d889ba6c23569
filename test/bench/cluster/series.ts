import type { TimeGuarantee } from '../../system/support/guarantees.ts';

/** How often each row is measured. */
export interface Repetitions {
  readonly usual: number;
  /** Starts of a whole cluster take longest. */
  readonly starts: number;
}

export interface Row {
  readonly guarantee: TimeGuarantee;
  readonly times: readonly number[];
}

/** Samples by guarantee, in the order of their first measurement. */
export class Series {
  readonly #times = new Map<TimeGuarantee, number[]>();
  readonly #report: (line: string) => void;

  /** The callback receives one line for each measurement. */
  constructor(report: (line: string) => void) {
    this.#report = report;
  }

  get rows(): readonly Row[] {
    return [...this.#times].map(([guarantee, times]) => ({ guarantee, times }));
  }

  add(guarantee: TimeGuarantee, milliseconds: number): void {
    this.#times.set(guarantee, [...(this.#times.get(guarantee) ?? []), milliseconds]);
    this.#report(`${guarantee.what}: ${Math.round(milliseconds)} ms`);
  }
}
