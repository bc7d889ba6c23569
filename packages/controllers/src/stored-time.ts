import type { Now } from './controller.ts';

/** A stored time that is further ahead than this was written by a wrong clock. */
const clockSkewMaxMs = 300_000;

export function isInFuture(wallMs: number, now: Now): boolean {
  return wallMs > now.wallMs + clockSkewMaxMs;
}

/** What is left of a delay that began at a stored time. A delay that began in the future is over, or it would last as long as the clock was ahead. */
export function remainingDelayMs(sinceWallMs: number, delayMs: number, now: Now): number {
  return isInFuture(sinceWallMs, now) ? 0 : Math.max(0, sinceWallMs + delayMs - now.wallMs);
}
