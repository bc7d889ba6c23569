import type { RaftOptions } from '@berth/raft';
import { SeededRandom } from '@berth/world';
import type { DurableMessageKind, Fault, PartitionShape, Target } from './fault.ts';
import type { LoadPlan, NetworkPlan, Plan } from './plan.ts';
import type { CrashImage } from './sim-disk.ts';

/** Each family of faults is omitted from this fraction of the plans, so that the others are also tested without it. */
const absence = 0.3;

/** Generates the plan of a seed: the cluster size, the network, disks and load, and the faults with their times. */
export function generatePlan(seed: number, safetyMs: number): Plan {
  const random = new SeededRandom(seed, 'plan');
  const voters = random.pick([1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 5, 7]);
  const longLeaderPauses = random.chance(0.2);
  const special = voters >= 3 && random.chance(0.06);
  const network = generateNetwork(random);
  const plan: Plan = {
    seed,
    safetyMs,
    voters,
    learners: random.chance(0.3) ? random.pick([1, 1, 1, 2, 2, 3, 5]) : 0,
    preferred: random.chance(0.2) ? [random.between(1, voters)] : [],
    core: generateCoreOptions(random, network),
    network,
    disk: {
      writeMs: random.logUniform(0.1, 20),
      slow: random.chance(0.5) ? random.logUniform(0.001, 0.1) : 0,
      slowMs: random.logUniform(50, 400),
      applyMs: random.logUniform(0.05, 20),
    },
    load: generateLoad(random),
    clocks: { drift: random.chance(0.05) ? 0.2 : 0.005, wallJumps: random.chance(0.3) },
    faults: [],
  };
  return {
    ...plan,
    faults: special ? generateTailLosses(random, safetyMs) : generateFaults(random, plan, longLeaderPauses),
  };
}

function generateNetwork(random: SeededRandom): NetworkPlan {
  const wan = random.chance(0.2);
  return {
    delayMs: random.logUniform(0.2, 50),
    jitter: random.logUniform(1, 10),
    loss: random.chance(absence) ? 0 : random.logUniform(0.001, 0.3),
    duplicate: random.chance(absence) ? 0 : random.logUniform(0.001, 0.3),
    duplicateMs: random.logUniform(10, 60_000),
    sites: wan ? random.between(2, 5) : 1,
    siteDelayMs: wan ? random.logUniform(10, 120) : 0,
    encoded: random.chance(0.15),
    hints: random.chance(0.5),
  };
}

function generateLoad(random: SeededRandom): LoadPlan {
  return {
    clients: random.pick([1, 2, 3, 4, 5, 6, 7, 8, 10, 12, 16]),
    thinkMs: random.logUniform(20, 1500),
    keys: random.between(1, 6),
    padBytes: random.chance(0.15) ? Math.round(random.logUniform(100, 100_000)) : 0,
    maxSessions: random.chance(0.3) ? random.between(4, 12) : 200,
    fencedLoops: random.chance(0.6),
  };
}

/** Picks options that are often at their valid extremes. */
function generateCoreOptions(random: SeededRandom, network: NetworkPlan): Partial<RaftOptions> {
  const often = (value: number, extreme: number): number => (random.chance(0.25) ? extreme : value);
  const slow = network.delayMs * network.jitter + network.siteDelayMs > 150;
  const electionTicks = slow ? 60 : 20;
  return {
    electionTicks,
    hungDiskTicks: Math.ceil(electionTicks * 2.5),
    maxAppendEntries: often(64, random.between(1, 3)),
    maxAppendBytes: often(64 * 1024, 200),
    maxInflightAppends: often(32, 1),
    maxPartialAppends: often(4, 1),
    maxCachedBytes: often(1024 * 1024, 100),
    maxApplyEntries: often(64, 1),
    maxApplyingEntries: often(512, 2),
    maxUncommittedBytes: often(1024 * 1024, 2_000),
    checkpointEntries: random.chance(0.4) ? random.between(3, 20) : 200,
    trailingEntries: random.chance(0.4) ? random.between(0, 5) : 100,
    trailingBytes: often(1024 * 1024, random.between(200, 5_000)),
    maxTrailingEntries: often(1_000, 10),
    snapshotChunkBytes: often(4_096, 400),
    snapshotBytesPerTick: often(64 * 1024, 800),
    maxSnapshotTransfers: often(2, 1),
    promotionLagEntries: 64,
    promotionRounds: 2,
  };
}

const shapes: readonly PartitionShape[] = ['halves', 'halves', 'one-way', 'isolate', 'bridge', 'random', 'swizzle'];
const durableMessageKinds: readonly DurableMessageKind[] = [
  'vote-request',
  'vote-response',
  'vote-response',
  'append-accepted',
  'append-accepted',
  'snapshot-progress',
];
const images: readonly CrashImage[] = ['lost', 'lost', 'kept', 'prefix'];

function generateFaults(random: SeededRandom, plan: Plan, longLeaderPauses: boolean): Fault[] {
  const faults: Fault[] = [];
  const target = (): Target => (random.chance(0.35) ? 'leader' : random.between(0, 6));
  const down = (): number => random.logUniform(10, 15_000);
  const image = (): CrashImage => random.pick(images);
  /** Adds faults of one family at random times, a drawn number of times per minute. */
  const family = (least: number, most: number, draw: (atMs: number) => Fault): void => {
    if (random.chance(absence)) return;
    const meanMs = 60_000 / random.logUniform(least, most);
    for (let at = random.waiting(meanMs); at < plan.safetyMs; at += random.waiting(meanMs)) faults.push(draw(at));
  };
  const size = plan.voters;
  family(0.3 * size, 4 * size, (atMs) => ({ kind: 'crash', atMs, target: target(), image: image(), downMs: down() }));
  family(1, 20, (atMs) => ({
    kind: 'crash-after-promise',
    atMs,
    target: target(),
    promise: random.pick(durableMessageKinds),
    image: random.chance(0.7) ? 'lost' : image(),
    downMs: random.logUniform(10, 3_000),
  }));
  family(0.2, 2, (atMs) => ({ kind: 'crash-all', atMs, image: image(), downMs: random.logUniform(10, 2_000) }));
  family(0.5, 6, (atMs) => ({
    kind: 'partition',
    atMs,
    shape: random.pick(shapes),
    roll: random.uint32(),
    forMs: random.logUniform(200, 15_000),
  }));
  family(0.5, 8, (atMs) => ({
    kind: 'pause',
    atMs,
    // Long pauses of the leader test that it serves no stale reads afterwards.
    target: longLeaderPauses && random.chance(0.5) ? 'leader' : target(),
    forMs: random.logUniform(longLeaderPauses ? 1_000 : 50, longLeaderPauses ? 8_000 : 15_000),
    clockRuns: longLeaderPauses || random.chance(0.7),
    deaf: random.chance(longLeaderPauses ? 0.8 : 0.4),
  }));
  family(0.5, 4, (atMs) => ({
    kind: 'usurp',
    atMs,
    forMs: random.logUniform(500, 6_000),
    orphans: random.chance(0.5) ? random.between(1, 100) : 0,
  }));
  family(0.3, 3, (atMs) => ({ kind: 'disk-stall', atMs, target: target(), forMs: random.logUniform(500, 15_000) }));
  family(0.2, 2, (atMs) => ({ kind: 'write-error', atMs, target: target(), downMs: down() }));
  family(0.1, 1, (atMs) => ({ kind: 'disk-low', atMs, target: target(), forMs: random.logUniform(500, 10_000) }));
  const harm = (atMs: number) => ({
    atMs,
    target: random.between(0, 6),
    downMs: random.logUniform(10, 3_000),
    decapitate: random.chance(0.5),
  });
  family(0.2, 3, (atMs) => ({ kind: 'rot', ...harm(atMs) }));
  family(0.2, 1, (atMs) => ({ kind: 'wipe', ...harm(atMs) }));
  family(0.3, 4, (atMs) => ({ kind: 'transfer', atMs, to: random.between(0, 6) }));
  generateMembershipFaults(random, family, target);
  family(0.2, 6, (atMs) => ({
    kind: 'upgrade',
    atMs,
    target: random.between(0, 6),
    // Seldom back to the old version.
    featureLevel: random.chance(0.85) ? 2 : 1,
  }));
  if (plan.clocks.wallJumps) {
    family(1, 6, (atMs) => ({
      kind: 'wall-jump',
      atMs,
      target: target(),
      byMs: random.pick([3.6e6, -3.6e6, 3e10, -3e10]),
    }));
  }
  return faults.sort((a, b) => a.atMs - b.atMs);
}

type Family = (least: number, most: number, draw: (atMs: number) => Fault) => void;

function generateMembershipFaults(random: SeededRandom, family: Family, target: () => Target): void {
  if (random.chance(absence)) return;
  family(0.5, 4, (atMs) => ({ kind: 'add', atMs }));
  family(1, 8, (atMs) => ({ kind: 'promote', atMs }));
  family(0.3, 2, (atMs) => ({ kind: 'demote', atMs, target: target() }));
  family(0.3, 2, (atMs) => ({ kind: 'remove', atMs, target: target() }));
  family(0.5, 3, (atMs) => ({ kind: 'replace', atMs, target: target() }));
}

/** A separate kind of plan: followers lose acknowledged entries, which only a stable leader can detect. */
function generateTailLosses(random: SeededRandom, safetyMs: number): Fault[] {
  const faults: Fault[] = [];
  for (let atMs = 3_000; atMs < safetyMs; atMs += random.between(4_000, 9_000)) {
    faults.push({
      kind: 'lose-tail',
      atMs,
      target: random.between(0, 6),
      entries: random.between(1, 5),
      downMs: random.logUniform(10, 600),
    });
  }
  return faults;
}
