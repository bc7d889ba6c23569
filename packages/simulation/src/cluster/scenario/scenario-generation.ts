import { SeededRandom } from '@berth/world';
import { drawCanary } from './canary-generation.ts';
import {
  drawConversions,
  drawDatabase,
  drawDeletions,
  drawOperations,
  drawRecoveries,
  drawShortages,
} from './operation-generation.ts';
import { withOverload } from './overload-generation.ts';
import {
  type Fault,
  gatewayPort,
  hasShortLifetimes,
  hostNames,
  peerPort,
  type Scenario,
  type Settings,
  type Step,
  zoneOf,
} from './scenario.ts';
import { drawWakes } from './wake-generation.ts';
import { drawChanges } from './workload-generation.ts';

export interface ScenarioOptions {
  readonly isShort?: boolean;
  readonly hasOperations?: boolean;
  readonly hasCanaries?: boolean;
  readonly hasConversions?: boolean;
  readonly hasDeletions?: boolean;
  readonly hasOverload?: boolean;
  readonly hasWakes?: boolean;
  readonly hasRecoveries?: boolean;
}

/**
 * Draws a topology, timings, workloads and a subset of the kinds of faults. A short scenario has 6 s of steps on at
 * most three servers and three nodes.
 *
 * Faults suspend the checks that depend on timely reactions. So two seeds in five are busy instead: they have more
 * changes, room for their pods, and no fault that stops a host or cuts a connection.
 */
export function generateScenario(
  seed: number,
  {
    hasCanaries = false,
    hasConversions = false,
    hasDeletions = false,
    hasOperations = false,
    hasOverload = false,
    hasRecoveries = false,
    hasWakes = false,
    isShort = false,
  }: ScenarioOptions = {},
): Scenario {
  const random = new SeededRandom(seed, 'cluster scenario');
  const isBusy = random.chance(0.4);
  const drawn = { ...drawSettings(random), ...(isBusy && drawRoomySettings(random)) };
  const settings = isShort
    ? { ...drawn, servers: Math.min(drawn.servers, 3), nodes: Math.min(drawn.nodes, 3), isCompared: false }
    : drawn;
  const durationMs = isShort ? 6_000 : random.pick([12_000, 18_000, 24_000]);
  const steps = [
    ...drawChanges(random, settings, { durationMs, isBusy }),
    ...(isBusy ? drawContainerFaults(random, durationMs) : drawFaults(random, settings, durationMs)),
    ...(random.chance(isBusy ? 0.55 : 0.15) ? drawStoreFaults(random, settings, durationMs) : []),
    ...(hasOperations ? drawOperations(seed, settings, durationMs) : []),
    ...(hasOperations ? drawDatabase(seed, settings, durationMs) : []),
    ...(hasRecoveries ? drawRecoveries(seed, settings, durationMs) : []),
    ...(hasRecoveries ? drawShortages(seed, settings, durationMs) : []),
    ...(hasConversions ? drawConversions(seed) : []),
    ...(hasCanaries ? drawCanary(seed, durationMs) : []),
    ...(hasDeletions ? drawDeletions(seed, durationMs) : []),
    ...(hasWakes ? drawWakes(seed, settings, durationMs) : []),
  ];
  const offline = new SeededRandom(seed, 'offline start');
  const startsOffline = !isBusy && !isShort && offline.chance(0.4);
  const all = startsOffline ? withOfflineBoot(offline, steps, settings, durationMs) : steps;
  // A fault can roll back a good release.
  const isCompared = settings.isCompared && !hasCanaries;
  const scenario = {
    seed,
    settings: { ...settings, startsOffline, isCompared },
    steps: all.sort((a, b) => a.atMs - b.atMs),
  };
  return hasOverload ? withOverload(scenario, durationMs) : scenario;
}

/**
 * A node loses its power and its link at about the same time, and boots without a server. Often that happens just after a
 * change, which its disk may lack. StatefulSets tolerate the loss, so that their pods may start from the disk.
 */
function withOfflineBoot(random: SeededRandom, steps: readonly Step[], settings: Settings, durationMs: number): Step[] {
  const nodes = hostNames('node', settings.nodes);
  const hosts = random.shuffled(nodes).slice(0, random.between(1, Math.min(2, nodes.length - 1)));
  // By then, the pods that were created early have reached the disk.
  const savedMs = 22_000;
  const atMs = savedMs + random.between(0, durationMs);
  const kind = random.pick(['delete-pod', 'delete-pod', 'evict-pod', 'force-delete-pod'] as const);
  const tolerant = steps.map((step) =>
    'change' in step && 'workload' in step.change && step.change.workload.kind === 'StatefulSet'
      ? { ...step, change: { ...step.change, workload: { ...step.change.workload, staysOnLostNode: true as const } } }
      : step,
  );
  return [
    ...tolerant,
    ...[0, 1, 2].map(() => ({ atMs: atMs - random.between(0, 3_000), change: { kind, pick: random.between(0, 99) } })),
    { atMs, fault: { kind: 'cut', hosts, from: 'all' }, forMs: random.between(38_000, 48_000) },
    { atMs: atMs + random.between(0, 2_000), fault: { kind: 'power-loss', hosts }, forMs: random.between(200, 3_000) },
  ];
}

function drawSettings(random: SeededRandom): Settings {
  return {
    servers: random.pick([1, 1, 3, 3, 3, 3, 3, 3, 3, 5]),
    nodes: random.between(2, 5),
    zones: random.between(1, 3),
    nodeCpuMillis: random.pick([1_000, 2_000, 4_000]),
    podQuota: random.pick([3, 6, 100, 100]),
    zoneDelayMs: random.pick([1, 5, 20]),
    loss: random.pick([0, 0, 0, 0.002]),
    windowBytes: random.pick([1_024, 65_536]),
    mbitPerSecond: 0,
    cpuFactor: 0,
    syncMs: random.pick([1, 5, 15]),
    engineMs: random.pick([2, 20, 80]),
    tickMs: random.pick([50, 100, 100]),
    hasShortLog: random.chance(0.4),
    lostPodLifetimeMs: random.pick([15_000, 600_000, 600_000]),
    hasDefaultObjects: random.chance(0.1),
    startsOffline: false,
    isCompared: random.chance(0.2),
  };
}

function drawRoomySettings(random: SeededRandom): Partial<Settings> {
  return {
    servers: random.pick([1, 1, 1, 3]),
    nodes: random.between(2, 3),
    nodeCpuMillis: random.pick([2_000, 4_000, 4_000]),
    podQuota: random.pick([6, 100, 100]),
    hasDefaultObjects: false,
    isCompared: false,
  };
}

function drawContainerFaults(random: SeededRandom, durationMs: number): Step[] {
  return Array.from({ length: random.pick([0, 0, 1, 2]) }, () => ({
    atMs: random.between(2_000, durationMs),
    fault: { kind: random.pick(['kill-container', 'crash-loop', 'fail-probe'] as const), pick: random.between(0, 99) },
    forMs: random.between(500, 6_000),
  }));
}

/** These faults act on all servers during all changes, so that every kind of write meets them. */
function drawStoreFaults(random: SeededRandom, settings: Settings, durationMs: number): Step[] {
  const hosts = hostNames('server', settings.servers);
  const faults: Fault[] = [
    { kind: 'lost-answers', hosts },
    { kind: 'rejected-writes', hosts },
    { kind: random.pick(['lagging-cache', 'stalling-cache'] as const), hosts, delayMs: random.pick([100, 300, 600]) },
  ];
  const chosen = random.shuffled(faults).slice(0, random.between(1, 3));
  return chosen.map((fault) => ({ atMs: 0, fault, forMs: durationMs }));
}

function drawFaults(random: SeededRandom, settings: Settings, durationMs: number): Step[] {
  const servers = hostNames('server', settings.servers);
  const nodes = hostNames('node', settings.nodes);
  const server = (): string[] => [random.chance(0.5) ? 'leader' : random.pick(servers)];
  const node = (): string[] => [random.pick(nodes)];
  const group = (): string[] => {
    const inZone = (_: string, index: number): boolean => zoneOf(index, settings) === 'zone-1';
    return random.pick([
      server(),
      server(),
      node(),
      node(),
      servers,
      [...servers.filter(inZone), ...nodes.filter(inZone)],
    ]);
  };
  const direction = () => random.pick([{}, {}, { only: 'incoming' }, { only: 'outgoing' }] as const);
  const serverCut = (hosts: string[]): Fault => ({
    kind: 'cut',
    hosts,
    from: random.pick(['servers', 'servers', 'all']),
    ...direction(),
    ...random.pick([{}, {}, { port: gatewayPort }, { port: peerPort }]),
  });
  const all: (() => Fault)[] = [
    () => ({ kind: 'kill', hosts: group() }),
    () => ({ kind: 'power-loss', hosts: group() }),
    () => ({ kind: 'pause', hosts: random.pick([server(), node()]) }),
    () => ({
      kind: 'skew',
      hosts: random.pick([server(), node()]),
      skewMs: random.pick([-20_000, -2_000, 2_000, 20_000]),
    }),
    () => serverCut(server()),
    () => ({ kind: 'cut', hosts: server(), from: 'nodes', ...direction() }),
    () => ({ kind: 'cut', hosts: node(), from: 'all', ...direction() }),
    () => ({ kind: 'slow-disk', hosts: server(), delayMs: random.pick([50, 400, 2_000]) }),
    () => ({ kind: 'full-disk', hosts: random.pick([server(), servers]) }),
    () => ({ kind: 'lagging-cache', hosts: server(), delayMs: random.pick([50, 400, 2_000]) }),
    () => ({ kind: 'stalling-cache', hosts: server(), delayMs: random.pick([400, 2_000]) }),
    () => ({ kind: random.pick(['lost-answers', 'rejected-writes'] as const), hosts: servers }),
    () => ({ kind: 'engine-down', hosts: node() }),
    () => ({ kind: 'kill-after-writes', writes: random.between(1, 12) }),
    () => ({ kind: random.pick(['kill-container', 'crash-loop'] as const), pick: random.between(0, 99) }),
    () => ({ kind: 'fail-probe', pick: random.between(0, 99) }),
    () => ({ kind: 'transfer-leadership' }),
  ];
  // With few kinds per run, each of them occurs often enough to meet itself.
  const enabled = random.shuffled(all).slice(0, random.between(2, 6));
  const atMs = (): number => random.between(0, durationMs);
  const steps: Step[] = Array.from({ length: random.between(2, 8) }, () => ({
    atMs: atMs(),
    fault: random.pick(enabled)(),
    forMs: Math.round(random.logUniform(200, 10_000)),
  }));
  // A majority of the servers and at least one node stay free of lasting faults.
  if (servers.length > 1 && random.chance(0.4)) {
    const hosts = server();
    steps.push({ atMs: atMs(), fault: random.chance(0.3) ? { kind: 'power-loss', hosts } : serverCut(hosts) });
  }
  if (random.chance(hasShortLifetimes(settings) ? 0.8 : 0.35)) {
    const hosts = node();
    const faults: Fault[] = [
      { kind: 'power-loss', hosts },
      { kind: 'kill', hosts },
      { kind: 'cut', hosts, from: 'all' },
    ];
    steps.push({ atMs: random.between(2_000, durationMs / 2), fault: random.pick(faults) });
  }
  if (random.chance(0.15)) steps.push(...switchFailure(random, nodes));
  return steps;
}

/** All nodes lose the servers at once, and return one by one. */
function switchFailure(random: SeededRandom, nodes: readonly string[]): Step[] {
  const atMs = random.between(3_000, 8_000);
  const outageMs = random.between(8_000, 14_000);
  return random.shuffled(nodes).map((name, index) => ({
    atMs,
    fault: { kind: 'cut', hosts: [name], from: 'all' },
    forMs: outageMs + (index === 0 ? 0 : random.between(5_000, 11_000)),
  }));
}
