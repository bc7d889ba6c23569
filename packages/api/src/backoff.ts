// Exponential backoff. Delays are in the caller's unit, and the caller adds jitter where many clients fail together.

/** The delay after `retries` earlier retries: `initial` at first, then twice as long each time, up to `max`. */
export function backoffDelay(retries: number, initial: number, max: number): number {
  return Math.min(initial * 2 ** retries, max);
}

/** The delay that follows `previous`, for callers that keep the last delay instead of a count. */
export function nextBackoffDelay(previous: number, max: number): number {
  return backoffDelay(1, previous, max);
}
