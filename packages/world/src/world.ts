import type { Clock } from './clock.ts';
import type { Random } from './random.ts';
import type { Timers } from './timers.ts';

/** The clock, timers and randomness that all impure code uses: real in production, seeded in simulation. */
export interface World {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
}
