import { SeededRandom } from '@berth/world';

const backup = ['backup'] as const;
const move = ['move to the standby node', 'move to the third node'] as const;
const drain = ['drain'] as const;
const failover = ['failover after a power cut', 'failover after a disk failure'] as const;
const killInPause = ['kill of the agent in a pause'] as const;
const killElsewhere = ['kill of the leader', 'kill of the standby node'] as const;
const crash = ['kill of PostgreSQL'] as const;

/** Ten successive seeds use each combination once. The seed also chooses the variants, and when each begins. */
const combinations: readonly (readonly (readonly Operation[])[])[] = [
  [backup, drain, failover, killElsewhere],
  [backup, killInPause],
  [backup, failover],
  [move, failover],
  [backup, move, killElsewhere],
  [drain, failover],
  [backup, crash, killElsewhere],
  [failover, killElsewhere],
  [backup, drain, killInPause],
  [move, drain, crash, killElsewhere],
];

export type Operation = (
  | typeof backup
  | typeof move
  | typeof drain
  | typeof failover
  | typeof killInPause
  | typeof killElsewhere
  | typeof crash
)[number];

export interface PlannedOperation {
  readonly operation: Operation;
  /** Counts from a moment at which a standby refresh is running. */
  readonly afterMs: number;
}

/** The operations take longer than this, so they overlap. */
const spreadMs = 3_000;

export function overlapPlan(seed: number): readonly PlannedOperation[] {
  const random = new SeededRandom(seed, 'overlap');
  return (combinations[seed % combinations.length] ?? [])
    .map((variants) => ({
      operation: variants[random.uint32() % variants.length] as Operation,
      afterMs: random.uint32() % spreadMs,
    }))
    .toSorted((a, b) => a.afterMs - b.afterMs);
}
