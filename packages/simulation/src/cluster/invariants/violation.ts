/** The invariants, by their numbers in the manual. */
export const invariantNames = {
  0: 'no escape from the simulation',
  1: 'durable writes',
  2: 'gap-free watches',
  3: 'valid bindings',
  4: 'unique addresses and quotas',
  5: 'at most one writer',
  6: 'rollout bounds and budgets',
  7: 'no wrong deletion',
  8: 'no needless restart',
  9: 'Secrets only for own pods',
  10: 'no flapping and no unhandled error',
  11: 'workloads converge',
  12: 'containers and endpoints match pods',
  13: 'only unreachable nodes are lost',
  14: 'no write at rest',
  15: 'same result as without faults',
  16: 'nothing remains after deletion',
  17: 'no wrong cordon or disruption slot',
  18: 'the claims of a pod stay together',
  19: 'the last good copy exists',
  20: 'no pod stays suspended, and operations end',
  21: 'what is reported healthy is healthy',
  22: 'an offline start revives no removed pod and keeps addresses',
  23: 'traffic goes to reachable endpoints',
  24: 'a failed revision never exceeds its step or leaves its zone',
  25: 'a held request leads to a replica',
  26: 'no node obeys two histories',
  27: 'no written data is destroyed unless a user asked',
  28: 'no pod silently runs on older data',
  29: 'a lost standby copy is reported, and never used',
  30: 'copies leave space for the pods',
  31: 'overload ends, and replaces no healthy pod',
  32: 'deleted data returns, and only by its restore',
  33: 'a conversion ends, and never erases the volumes',
} as const;

export type Invariant = keyof typeof invariantNames;

/** Whether an invariant is checked after a recovery. The others assume that the stored state never goes back. */
export function spansRecoveries(invariant: Invariant): boolean {
  return [0, 1, 2, 10].includes(invariant) || (invariant >= 26 && invariant <= 30);
}

export interface Problem {
  readonly invariant: Invariant;
  readonly message: string;
}

export interface Violation extends Problem {
  /** Since the first step of the scenario. */
  readonly atMs: number;
}

export type Fail = (invariant: Invariant, message: string) => void;
