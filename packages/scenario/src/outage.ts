/** The periods during which something was unhealthy. Times are relative to the start of the scenario. */
export interface OutageSummary {
  readonly longestMs: number;
  /** The start of the outage that lasts until the end, if there is one. */
  readonly openSinceMs?: number;
}

/** Measures the outages of one workload, Service or budget. */
export class Outage {
  #sinceMs: number | undefined;
  #longestMs = 0;

  get isOpen(): boolean {
    return this.#sinceMs !== undefined;
  }

  /** Returns whether the state changed. */
  set(isDown: boolean, nowMs: number): boolean {
    if (isDown === this.isOpen) return false;
    if (this.#sinceMs !== undefined) this.#longestMs = Math.max(this.#longestMs, nowMs - this.#sinceMs);
    this.#sinceMs = isDown ? nowMs : undefined;
    return true;
  }

  summary(nowMs: number): OutageSummary {
    if (this.#sinceMs === undefined) return { longestMs: Math.round(this.#longestMs) };
    const longestMs = Math.round(Math.max(this.#longestMs, nowMs - this.#sinceMs));
    return { longestMs, openSinceMs: Math.round(this.#sinceMs) };
  }
}
