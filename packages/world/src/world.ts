import type { Clock } from './clock.ts';
import { FailureRegistry } from './failure-registry.ts';
import type { Random } from './random.ts';
import type { Timers } from './timers.ts';

/** The clock, timers and randomness that all impure code uses: real in production, seeded in simulation. */
export interface World {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly random: Random;
  /** Absent where nothing reports failing work, as in forks and commands. */
  readonly failures?: FailureRegistry;
}

/** The world of one agent or server. Several of them can run in one process. */
export function withFailureRegistry({
  clock,
  timers,
  random,
  failures = new FailureRegistry(clock),
}: World): Required<World> {
  return { clock, timers, random, failures };
}
