/** A time limit that Berth guarantees on an idle machine. */
export interface TimeGuarantee {
  readonly what: string;
  /** Upper limit, in milliseconds; a gate of `npm run bench:cluster`. */
  readonly gateMs: number;
}

type GuaranteeName =
  'demoAnswers' | 'containerKilled' | 'containerRemoved' | 'podDeleted' | 'nodeLost' | 'hostLost' | 'leaderLost';

/** The times that the page of guarantees lists. */
export const guarantees: Readonly<Record<GuaranteeName, TimeGuarantee>> = {
  demoAnswers: { what: 'cluster start -> demo responds', gateMs: 15_000 },
  containerKilled: { what: 'docker kill -> container runs again', gateMs: 5_000 },
  containerRemoved: { what: 'docker rm -f -> container runs again', gateMs: 5_000 },
  podDeleted: { what: 'kubectl delete pod -> replacement Ready', gateMs: 5_000 },
  nodeLost: { what: 'agent and containers killed -> all pods Ready elsewhere', gateMs: 10_000 },
  hostLost: { what: 'isolated host killed -> all pods Ready elsewhere', gateMs: 10_000 },
  leaderLost: { what: 'leader killed -> next write acknowledged', gateMs: 2_000 },
};

/** How long a test waits. Guarantees apply to an idle machine, but tests also run on busy ones. */
export function testTimeoutMs({ gateMs }: TimeGuarantee): number {
  return 3 * gateMs;
}
