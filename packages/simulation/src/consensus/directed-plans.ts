import type { Fault } from './fault.ts';
import type { Plan } from './plan.ts';
import type { Simulation } from './simulation.ts';

/** A hand-written plan that tests one situation, without other faults. */
export interface DirectedPlan {
  /** A sentence about what must hold. */
  readonly title: string;
  readonly plan: Plan;
  /** Called at the end of the safety phase. Returns an error message, or undefined. */
  readonly examine?: (simulation: Simulation) => string | undefined;
}

type Changes = Partial<Omit<Plan, 'core' | 'network' | 'disk' | 'load'>> & {
  readonly core?: Plan['core'];
  readonly network?: Partial<Plan['network']>;
  readonly disk?: Partial<Plan['disk']>;
  readonly load?: Partial<Plan['load']>;
};

function basePlan(changes: Changes): Plan {
  return {
    seed: 1,
    safetyMs: 20_000,
    voters: 3,
    learners: 0,
    preferred: [],
    clocks: { drift: 0, wallJumps: false },
    faults: [],
    ...changes,
    core: { checkpointEntries: 20, trailingEntries: 5, ...changes.core },
    network: {
      delayMs: 1,
      jitter: 2,
      loss: 0,
      duplicate: 0,
      duplicateMs: 10,
      sites: 1,
      siteDelayMs: 0,
      encoded: true,
      hints: true,
      ...changes.network,
    },
    disk: { writeMs: 1, slow: 0, slowMs: 100, applyMs: 0.5, ...changes.disk },
    load: {
      clients: 6,
      thinkMs: 40,
      keys: 3,
      padBytes: 0,
      maxSessions: 100,
      fencedLoops: true,
      ...changes.load,
    },
  };
}

/** The same fault again and again. */
function every(periodMs: number, untilMs: number, draw: (atMs: number, turn: number) => Fault): Fault[] {
  const faults: Fault[] = [];
  for (let atMs = 3_000, turn = 0; atMs < untilMs; atMs += periodMs, turn++) faults.push(draw(atMs, turn));
  return faults;
}

const happened =
  (probe: string, least = 1) =>
  (simulation: Simulation): string | undefined => {
    const count = simulation.probes.count(probe);
    return count >= least ? undefined : `expected ${probe} at least ${least} times, got ${count}`;
  };

/** One election at the start, and no more. */
function oneLeader({ checker }: Simulation): string | undefined {
  return checker.leaderChanges === 1 ? undefined : `${checker.leaderChanges} leaders were elected, expected one`;
}

export const directedPlans: readonly DirectedPlan[] = [
  {
    title: 'state and applied index stay consistent when all members lose power',
    plan: basePlan({
      core: { checkpointEntries: 7 },
      faults: every(1_700, 18_000, (atMs) => ({ kind: 'crash-all', atMs, image: 'kept', downMs: 50 })),
    }),
  },
  {
    title: 'wall clocks that jump by years change nothing but data',
    plan: basePlan({
      faults: every(900, 18_000, (atMs, turn) => ({
        kind: 'wall-jump',
        atMs,
        target: turn % 3,
        byMs: turn % 2 === 0 ? 3e10 : -3e10,
      })),
    }),
    examine: oneLeader,
  },
  {
    title: 'a follower that applies slowly serves no stale read',
    plan: basePlan({ disk: { applyMs: 60 }, load: { clients: 8, thinkMs: 20, keys: 1 } }),
    examine: oneLeader,
  },
  {
    title: 'clients retry after timeouts, and every command is applied once',
    plan: basePlan({
      network: { loss: 0.15, duplicate: 0.2, duplicateMs: 5_000 },
      faults: every(2_500, 18_000, (atMs) => ({ kind: 'crash', atMs, target: 'leader', image: 'lost', downMs: 800 })),
    }),
    examine: happened('duplicate-deduplicated', 10),
  },
  {
    title: 'sessions survive snapshots, restarts and new leaders',
    plan: basePlan({
      core: { checkpointEntries: 5, trailingEntries: 0, maxTrailingEntries: 1 },
      load: { clients: 9, maxSessions: 6 },
      faults: every(2_000, 18_000, (atMs, turn) => ({
        kind: 'crash',
        atMs,
        target: turn % 2 === 0 ? 'leader' : 1,
        image: 'lost',
        downMs: 1_500,
      })),
    }),
    examine: happened('snapshot-installed-over-log'),
  },
  {
    title: 'a write fenced by an old term is rejected under a new leader',
    plan: basePlan({ faults: every(3_000, 18_000, (atMs, turn) => ({ kind: 'transfer', atMs, to: turn % 3 })) }),
    examine: happened('fenced-write-rejected', 3),
  },
  {
    title: 'nothing expires early, however often the leader changes',
    plan: basePlan({
      load: { clients: 8, maxSessions: 12 },
      faults: every(2_000, 18_000, (atMs, turn) => ({ kind: 'transfer', atMs, to: turn % 3 })),
    }),
    examine: ({ probes, checker }) => {
      const expired = probes.count('expired-session-rejected');
      if (checker.leaderChanges < 5) return `only ${checker.leaderChanges} leaders were elected`;
      return expired === 0 ? undefined : `${expired} commands met an expired session`;
    },
  },
  {
    title: 'ten times the load changes no leader',
    plan: basePlan({
      safetyMs: 8_000,
      core: { maxUncommittedBytes: 20_000 },
      disk: { writeMs: 8 },
      load: { clients: 40, thinkMs: 5, padBytes: 2_000 },
    }),
    examine: oneLeader,
  },
  {
    title: 'a write error terminates the process, and nothing acknowledged is lost',
    plan: basePlan({
      faults: every(1_900, 18_000, (atMs, turn) => ({ kind: 'write-error', atMs, target: turn % 3, downMs: 300 })),
    }),
    examine: happened('write-error-aborts', 3),
  },
  {
    title: 'a wiped member is rejected under its old id',
    plan: basePlan({
      safetyMs: 40_000,
      voters: 3,
      network: { hints: false },
      faults: [3_000, 14_000, 25_000].map((atMs, turn) => ({
        kind: 'wipe',
        atMs,
        target: turn,
        downMs: 100,
        decapitate: true,
      })),
    }),
    examine: happened('handshake-rejected'),
  },
  {
    title: 'a member with corrupt acknowledged records stays quarantined until it has recovered',
    plan: basePlan({
      safetyMs: 40_000,
      faults: [3_000, 16_000, 28_000].map((atMs, turn) => ({
        kind: 'rot',
        atMs,
        target: turn,
        downMs: 100,
        decapitate: true,
      })),
    }),
    examine: happened('quarantine-left'),
  },
  {
    title: 'entries that take long to apply stop no heartbeat',
    plan: basePlan({ safetyMs: 30_000, disk: { applyMs: 1_000 }, load: { clients: 2, thinkMs: 700 } }),
    examine: oneLeader,
  },
  {
    title: 'pauses of half a second cause no campaign and no election',
    plan: basePlan({
      safetyMs: 60_000,
      faults: every(2_600, 58_000, (atMs, turn) => ({
        kind: 'pause',
        atMs,
        target: turn % 2 === 0 ? 'leader' : turn % 3,
        forMs: 500,
        clockRuns: true,
        deaf: false,
      })),
    }),
    examine: (simulation) => oneLeader(simulation) ?? fewCampaigns(simulation),
  },
  {
    title: 'after a long pause, a follower receives queued heartbeats before it campaigns',
    plan: basePlan({
      safetyMs: 60_000,
      faults: every(6_000, 54_000, (atMs, turn) => ({
        kind: 'pause',
        atMs,
        target: 'follower',
        forMs: 700 + 100 * turn,
        clockRuns: true,
        deaf: false,
      })),
      core: { electionTicks: 10, heartbeatTicks: 1 },
    }),
    examine: (simulation) => oneLeader(simulation) ?? fewCampaigns(simulation),
  },
  {
    title: 'a leader whose disk hangs steps down',
    plan: basePlan({
      safetyMs: 30_000,
      faults: [{ kind: 'disk-stall', atMs: 5_000, target: 'leader', forMs: 15_000 }],
    }),
    examine: happened('stepped-down-hung-disk'),
  },
  {
    title: 'a paused leader serves no stale read',
    plan: basePlan({
      safetyMs: 60_000,
      load: { clients: 12, thinkMs: 15, keys: 2 },
      faults: every(7_000, 56_000, (atMs) => ({
        kind: 'pause',
        atMs,
        target: 'leader',
        forMs: 3_500,
        clockRuns: true,
        deaf: true,
      })),
    }),
    examine: happened('read-confirmed', 100),
  },
  {
    title: 'a deposed leader serves no stale read',
    plan: basePlan({
      safetyMs: 60_000,
      load: { clients: 12, thinkMs: 15, keys: 2 },
      faults: every(5_000, 56_000, (atMs) => ({ kind: 'usurp', atMs, forMs: 2_500, orphans: 0 })),
    }),
    examine: happened('stepped-down-no-quorum'),
  },
];

/** The first election may take two rounds. */
function fewCampaigns({ probes }: Simulation): string | undefined {
  const campaigns = probes.count('pre-vote-started');
  return campaigns <= 2 ? undefined : `${campaigns} campaigns were started`;
}
