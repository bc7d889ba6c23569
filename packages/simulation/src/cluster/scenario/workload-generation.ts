import type { SeededRandom } from '@berth/world';
import {
  type Change,
  hasShortLifetimes,
  hostNames,
  namespaces,
  type PodChange,
  type Settings,
  type Step,
  type Workload,
  zoneOf,
} from './scenario.ts';

const kinds = ['Deployment', 'Deployment', 'Deployment', 'StatefulSet', 'StatefulSet', 'DaemonSet', 'Job'] as const;

const podChanges: readonly PodChange[] = ['delete-pod', 'force-delete-pod', 'evict-pod', 'unlabel-pod'];

interface Pace {
  readonly durationMs: number;
  /** There are more workloads and edits. */
  readonly isBusy: boolean;
}

/** Draws workloads, and edits of them throughout `durationMs`. */
export function drawChanges(random: SeededRandom, settings: Settings, pace: Pace): Step[] {
  const { durationMs, isBusy } = pace;
  const steps: Step[] = [];
  const count = isBusy ? random.between(3, 5) : random.between(2, 4);
  let kind = random.pick(kinds);
  for (let index = 1; index <= count; index++) {
    // Two workloads of one kind find the bugs that mix them up.
    if (random.chance(0.7)) kind = random.pick(kinds);
    steps.push(...drawLife(random, drawWorkload(random, settings, kind, index), pace));
  }
  for (let left = random.between(0, isBusy ? 5 : 3); left > 0; left--) {
    const change = { kind: random.pick(podChanges), pick: random.between(0, 99) };
    const atMs = random.between(2_000, durationMs);
    steps.push({ atMs, change });
    if (random.chance(0.5)) steps.push({ atMs, change: { ...change, pick: change.pick + 1 } });
  }
  if (random.chance(0.25)) {
    const node = random.pick(hostNames('node', settings.nodes));
    const atMs = random.between(0, durationMs / 2);
    steps.push({ atMs, change: { kind: 'cordon', node } });
    if (random.chance(0.7)) steps.push({ atMs: random.between(atMs, durationMs), change: { kind: 'uncordon', node } });
  }
  return steps;
}

/** The creation of a workload, and what the user does to it afterwards. */
function drawLife(random: SeededRandom, first: Workload, { durationMs, isBusy }: Pace): Step[] {
  const steps: Step[] = [];
  const { kind, name } = first;
  let workload = first;
  let atMs = random.chance(0.8) ? random.between(0, 500) : random.between(0, durationMs / 2);
  let change: Change = { kind: 'apply', workload };
  for (let edits = random.between(isBusy ? 2 : 0, 4); atMs < durationMs && edits >= 0; edits--) {
    steps.push({ atMs, change });
    // A pod that is deleted while it starts still has reports on their way.
    if (kind === 'StatefulSet' && random.chance(0.2))
      steps.push({ atMs: atMs + random.between(50, 1_500), change: { kind: 'force-delete-pod', pick: 0, app: name } });
    if (change.kind === 'delete' && change.foreground) break;
    const exists: boolean = change.kind !== 'delete';
    atMs += Math.round(
      random.chance(exists ? 0.2 : 0.6) ? random.logUniform(5, 500) : random.between(2_000, durationMs / 3),
    );
    if (exists && random.chance(kind === 'Job' ? 1 : 0.12))
      change = { kind: 'delete', workload, ...(random.chance(0.4) ? { foreground: true } : {}) };
    else if (exists && workload.claim === undefined && random.chance(0.08)) change = { kind: 'orphan', workload };
    else {
      if (kind !== 'Job') workload = edited(random, workload);
      change = { kind: 'apply', workload };
    }
    // Most Jobs have time to finish.
    if (kind === 'Job' && exists && random.chance(0.6)) atMs += 6_000;
  }
  if (kind === 'StatefulSet' && workload.claim !== undefined && random.chance(0.5))
    steps.push(...retirement(random, steps, workload));
  if (workload.minAvailable !== undefined) steps.push(...evictionOfAll(random, workload, durationMs));
  return steps;
}

/** Like a drain, it asks for the eviction of all pods at once or in quick succession. */
function evictionOfAll(random: SeededRandom, { name }: Workload, durationMs: number): Step[] {
  const [atMs, gapMs] = [random.between(2_000, durationMs), random.pick([0, 60])];
  return [0, 1, 2, 3].map((pick) => ({ atMs: atMs + pick * gapMs, change: { kind: 'evict-pod', pick, app: name } }));
}

/** A StatefulSet is often scaled down and given another retention policy before it is deleted. */
function retirement(random: SeededRandom, steps: readonly Step[], workload: Workload): Step[] {
  const last = steps.findLast((step) => 'change' in step && 'workload' in step.change);
  if (last === undefined || !('change' in last) || last.change.kind !== 'apply') return [];
  const scaled = { ...workload, replicas: random.between(0, 1) };
  const changes: Change[] = [
    { kind: 'apply', workload: scaled },
    { kind: 'apply', workload: withOtherRetention(scaled) },
    { kind: 'delete', workload: scaled },
  ];
  return changes.map((change, index) => ({ atMs: last.atMs + 3_000 * (index + 1), change }));
}

function withOtherRetention({ deletesClaims, ...rest }: Workload): Workload {
  return deletesClaims ? rest : { ...rest, deletesClaims: true };
}

function edited(random: SeededRandom, workload: Workload): Workload {
  const { claim, kind, secret, secretVersion = 0, service, version } = workload;
  const replicas = random.between(0, kind === 'Deployment' && claim !== undefined ? 1 : 4);
  const edits = [
    { ...workload, version: version + 1 },
    { ...workload, version: version + 1 },
    { ...workload, version: Math.max(1, version - 1) },
    { ...workload, replicas },
    { ...workload, replicas, version: version + 1 },
    ...(kind === 'StatefulSet' && claim !== undefined ? [withOtherRetention(workload)] : []),
    ...(secret ? [{ ...workload, secretVersion: secretVersion + 1 }] : []),
    ...(service === 'ClusterIP' ? [{ ...workload, service: 'NodePort' as const }] : []),
    ...(service === 'NodePort' ? [{ ...workload, service: 'ClusterIP' as const }] : []),
  ];
  return random.pick(edits);
}

function drawWorkload(random: SeededRandom, settings: Settings, kind: Workload['kind'], index: number): Workload {
  const maybe = <T extends Partial<Workload>>(probability: number, part: T): T | object =>
    random.chance(probability) ? part : {};
  const isService = kind !== 'Job';
  const common: Workload = {
    kind,
    namespace: random.pick(namespaces),
    name: `${kind.toLowerCase()}-${index}`,
    replicas: random.between(1, 4),
    version: 1,
    cpuMillis: random.pick([0, 100, 250, 500, 1_000]),
    ...maybe(isService ? 0.7 : 0, { service: random.pick(['ClusterIP', 'NodePort', 'Headless'] as const) }),
    ...maybe(isService ? 0.4 : 0, { probe: true, ...maybe(0.4, { hasFlakyProbes: true }) }),
    ...maybe(isService ? 0.15 : 0, { secondContainer: true }),
    ...maybe(0.4, { secret: true, ...maybe(0.3, { finalizer: true }) }),
    ...maybe(0.2, isService ? { minReadySeconds: 2 } : { indexed: true }),
    ...maybe(0.2, { initContainer: true }),
    ...maybe(0.3, { ignoresSigterm: true }),
    ...(kind !== 'StatefulSet' && index % 2 === 1 && { behavesAsDocker: true }),
    ...maybe(0.1, { hostPort: random.between(8080, 8081) }),
    ...maybe(0.1, { zone: zoneOf(random.between(0, settings.nodes - 1), settings) }),
  };
  if (kind === 'DaemonSet' || kind === 'Job') return common;
  const replicated: Workload = {
    ...common,
    ...maybe(hasShortLifetimes(settings) ? 0.7 : 0.3, { tolerationSeconds: random.between(6, 8) }),
    ...maybe(0.15, { onePerNode: true }),
    ...maybe(0.3, { minAvailable: random.between(1, 2) }),
  };
  if (kind === 'StatefulSet') {
    const retention = { ...maybe(0.5, { deletesClaims: true }), ...maybe(0.3, { deletesScaledClaims: true }) };
    const claim = random.pick(['ReadWriteOnce', 'ReadWriteOncePod'] as const);
    return { ...replicated, ...maybe(0.4, { parallel: true }), ...maybe(0.7, { claim, ...retention }) };
  }
  if (random.chance(0.35))
    return { ...replicated, recreate: true, ...maybe(0.25, { claim: 'ReadWriteOncePod', replicas: 1 }) };
  const maxSurge = random.between(0, 2);
  return { ...replicated, bounds: { maxSurge, maxUnavailable: random.between(maxSurge === 0 ? 1 : 0, 2) } };
}
