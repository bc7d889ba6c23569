import type { EventQueue, SeededRandom } from '@berth/world';
import type { Probes } from '../probes.ts';
import type { InvariantChecker } from './invariant-checker.ts';
import type { Plan } from './plan.ts';
import type { SimNetwork } from './sim-network.ts';

/** What the parts of a simulated cluster share. */
export interface World {
  readonly plan: Plan;
  readonly queue: EventQueue;
  /** The random source of drivers and disks. */
  readonly random: SeededRandom;
  readonly network: SimNetwork;
  readonly checker: InvariantChecker;
  readonly probes: Probes;
  /** Unique in the whole run, so that a directory never starts twice with one number. */
  nextIncarnation(): number;
  /** Unique in the whole run; names proposals without a session. */
  nextNonce(): number;
}
