import { backoffDelay } from '@berth/api';

const firstDelayMs = 5;
const longestDelayMs = 60_000;

/** Exponential backoff for each key: 5 ms after the first failure, doubling up to one minute or the caller's limit. */
export class RetryBackoff {
  readonly #failures = new Map<string, number>();

  nextDelayMs(key: string, longestMs: number = longestDelayMs): number {
    const failures = this.#failures.get(key) ?? 0;
    this.#failures.set(key, failures + 1);
    return backoffDelay(Math.min(failures, 20), firstDelayMs, longestMs);
  }

  /** Resets the backoff of a key after a success. */
  forget(key: string): void {
    this.#failures.delete(key);
  }
}
