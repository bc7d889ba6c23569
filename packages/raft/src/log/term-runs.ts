import type { LogIndex } from '../types/log-index.ts';
import { noTerm, type Term } from '../types/term.ts';

export interface TermRun {
  readonly from: LogIndex;
  readonly term: Term;
}

/**
 * The terms of all entries, run-length encoded with one run per leader, so that the term of any index is known without
 * holding the entries. Lookups search from the end, where most of them are.
 */
export class TermRuns {
  #runs: TermRun[];

  constructor(runs: readonly TermRun[]) {
    this.#runs = [...runs];
  }

  /** The index must be in the log; the caller checks the bounds. */
  termAt(index: LogIndex): Term {
    for (let i = this.#runs.length - 1; i >= 0; i--) {
      const run = this.#runs[i] as TermRun;
      if (run.from <= index) return run.term;
    }
    return noTerm;
  }

  /** The highest index at or below `index` whose term is at most `limit`, or undefined (rule 30: skips whole terms). */
  lastAtOrBelow(index: LogIndex, limit: Term): LogIndex | undefined {
    let end = index;
    for (let i = this.#runs.length - 1; i >= 0; i--) {
      const run = this.#runs[i] as TermRun;
      if (run.from > end) continue;
      if (run.term <= limit) return end;
      end = (run.from - 1) as LogIndex;
    }
    return undefined;
  }

  append(index: LogIndex, term: Term): void {
    if (this.#runs.at(-1)?.term !== term) this.#runs.push({ from: index, term });
  }

  truncateFrom(index: LogIndex): void {
    while (this.#runs.length > 0 && (this.#runs.at(-1) as TermRun).from >= index) this.#runs.pop();
  }

  /** Drops runs that lie entirely at or below `index`. */
  compact(index: LogIndex): void {
    let whole = 0;
    while (whole + 1 < this.#runs.length && (this.#runs[whole + 1] as TermRun).from <= index + 1) whole++;
    if (whole > 0) this.#runs.splice(0, whole);
  }

  clear(): void {
    this.#runs = [];
  }
}
