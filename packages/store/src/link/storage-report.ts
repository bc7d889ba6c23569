/** The result of verifying a member's data directory at startup. */
export interface StorageReport {
  /**
   * - `ok`: all acknowledged data is present.
   * - `torn-tail`: a crash interrupted the last write, which was never acknowledged.
   * - `quarantined`: data that may have been acknowledged is missing or corrupt. The member neither votes nor counts
   *   towards a quorum until it has everything that a later leader has committed.
   */
  readonly verdict: 'ok' | 'torn-tail' | 'quarantined';
  /** For the operator, in order of discovery. */
  readonly reasons: readonly string[];
}

/** Collects the problems found in a data directory. */
export class StorageFindings {
  readonly #reasons: string[] = [];
  #lost = false;
  #torn = false;

  get promiseLost(): boolean {
    return this.#lost;
  }

  /** Something acknowledged is, or may be, missing. */
  lost(reason: string): void {
    this.#lost = true;
    this.#reasons.push(reason);
  }

  /** The last write was cut off; nothing acknowledged is missing. */
  torn(reason: string): void {
    this.#torn = true;
    this.#reasons.push(reason);
  }

  note(reason: string): void {
    this.#reasons.push(reason);
  }

  report(): StorageReport {
    const verdict = this.#lost ? 'quarantined' : this.#torn ? 'torn-tail' : 'ok';
    return { verdict, reasons: this.#reasons };
  }
}
