import type { Random } from './random.ts';

/** A delay between `leastMs` and twice that, so that clients that failed together do not retry together. */
export function jitteredDelayMs(random: Random, leastMs: number): number {
  return leastMs + random.integer(Math.ceil(leastMs));
}
