import { ApiError, formatTime, type Pod, type Stored } from '@berth/api';
import type { PodUsage } from '@berth/controllers';
import type { StoredObject } from '@berth/registry';
import { usageOfPod } from '../../src/usage/usage-objects.ts';
import { admin, type LoopCluster } from './loop-cluster.ts';

/** How an image behaves when it runs. */
export interface ImageBehavior {
  /** From the start of the program to its readiness; absent: it never becomes ready. */
  readonly readyAfterMs?: number;
  /** How long the program runs; absent: for ever. */
  readonly runsMs?: number;
  /** The probe latency without noise. Default: 3 ms. */
  readonly probeMs?: number;
  /** If set, the container never starts and has this waiting reason. */
  readonly held?: string;
}

interface SimulatedPod {
  readonly nodeName: string;
  readonly startedMs: number;
  reported: string;
  /** The latencies of its last probes. */
  probesMs: readonly number[];
  ready: boolean;
  readyChangedMs: number;
}

/** The agent's restart backoff. */
const restartDelaysMs = [0, 10_000, 20_000, 40_000, 80_000, 160_000, 300_000];

interface Run {
  readonly restarts: number;
  /** Undefined while the next start is waited for. */
  readonly runningMs: number | undefined;
}

function runAt(ageMs: number, runsMs: number): Run {
  let leftMs = ageMs;
  for (let restarts = 0; ; restarts++) {
    if (leftMs < runsMs) return { restarts, runningMs: leftMs };
    leftMs -= runsMs;
    const delayMs = restartDelaysMs[Math.min(restarts, restartDelaysMs.length - 1)] ?? 0;
    if (leftMs < delayMs) return { restarts, runningMs: undefined };
    leftMs -= delayMs;
  }
}

/** Simulated agents that place pods, run images with the configured behaviour, and report status as a kubelet would. */
export class SimulatedAgents {
  /** A node on which all probes are slow. */
  busyNode: string | undefined;
  readonly #cluster: LoopCluster;
  readonly #behaviors: Readonly<Record<string, ImageBehavior>>;
  readonly #connected = new Set<string>();
  readonly #pods = new Map<string, SimulatedPod>();

  constructor(cluster: LoopCluster, behaviors: Readonly<Record<string, ImageBehavior>>) {
    this.#cluster = cluster;
    this.#behaviors = behaviors;
  }

  connect(nodeName: string): void {
    this.#connected.add(nodeName);
    this.#cluster.sessions.set(nodeName, true);
    // A new session starts by reporting the status of every pod.
    for (const simulated of this.#pods.values()) if (simulated.nodeName === nodeName) simulated.reported = '';
  }

  lose(nodeName: string): void {
    this.#connected.delete(nodeName);
    this.#cluster.sessions.set(nodeName, false);
  }

  usageOf(pod: Stored<Pod>): PodUsage | undefined {
    const { nodeName, probesMs = [] } = this.#pods.get(pod.metadata.uid) ?? {};
    if (probesMs.length === 0) return undefined;
    const probe = {
      answers: probesMs.length,
      fastestMs: Math.min(...probesMs),
      slowestMs: Math.max(...probesMs),
      nodeWasBusy: nodeName === this.busyNode,
    };
    const pods = new Map([
      [pod.metadata.uid, pod.spec.containers.map(({ name }) => ({ name, usage: undefined, probe }))],
    ]);
    return usageOfPod(pod, { get: () => ({ takenAtMs: 0, node: undefined, pods, series: new Map() }) });
  }

  /** Reports the current status of all pods, then advances time by `ms`. */
  async pass(ms: number): Promise<void> {
    for (const pod of this.#cluster.cache.of('pods').list('default') as readonly Stored<Pod>[])
      await this.#simulate(pod).catch(unlessGone);
    await this.#cluster.world.advance(ms);
  }

  async #simulate(pod: Stored<Pod>): Promise<void> {
    const { deletionTimestamp, name, uid } = pod.metadata;
    const { registry, world } = this.#cluster;
    const simulated = this.#pods.get(uid);
    if (deletionTimestamp !== undefined) {
      if (simulated !== undefined && !this.#connected.has(simulated.nodeName)) return;
      await registry.delete({ resource: 'pods', namespace: 'default', name }, { gracePeriodSeconds: 0 }, admin);
      return;
    }
    if (simulated === undefined) {
      const nodes = [...this.#connected];
      const nodeName = nodes[world.random.integer(nodes.length)];
      if (nodeName === undefined) return;
      const startedMs = world.clock.wallMs();
      this.#pods.set(uid, { nodeName, startedMs, reported: '', probesMs: [], ready: false, readyChangedMs: startedMs });
      await registry.bind('default', name, uid, nodeName, admin);
      return;
    }
    if (this.#connected.has(simulated.nodeName)) await this.#report(pod, simulated);
  }

  async #report(pod: Stored<Pod>, simulated: SimulatedPod): Promise<void> {
    const status = this.#statusOf(pod, simulated);
    this.#probe(pod, simulated);
    const reported = JSON.stringify(status);
    if (reported === simulated.reported) return;
    simulated.reported = reported;
    const ref = { resource: 'pods', namespace: 'default', name: pod.metadata.name };
    const merged = (object: StoredObject): object => {
      const { message: _message, reason: _reason, ...before } = (object as Stored<Pod>).status ?? {};
      const others = (before.conditions ?? []).filter(({ type }) => type !== 'Ready');
      return { ...object, status: { ...before, ...status, conditions: [...others, ...status.conditions] } };
    };
    await this.#cluster.registry.modify(ref, 'status', merged, admin);
  }

  /** Probes every ten seconds. The first probe is slow, and so is one in ten. */
  #probe({ spec }: Stored<Pod>, simulated: SimulatedPod): void {
    const { clock, random } = this.#cluster.world;
    if (!simulated.ready || (clock.wallMs() - simulated.readyChangedMs) % 10_000 >= 1_000) return;
    const { probeMs = 3 } = this.#behaviors[spec.containers[0]?.image ?? ''] ?? {};
    const noiseMs = simulated.probesMs.length === 0 || random.integer(10) === 0 ? 200 : random.integer(20);
    const strainMs = simulated.nodeName === this.busyNode ? 700 : 0;
    simulated.probesMs = [...simulated.probesMs, probeMs + noiseMs + strainMs].slice(-5);
  }

  #statusOf({ spec }: Stored<Pod>, simulated: SimulatedPod) {
    const [{ image = '', name } = { name: '' }] = spec.containers;
    const {
      held,
      readyAfterMs = Number.POSITIVE_INFINITY,
      runsMs = Number.POSITIVE_INFINITY,
    } = this.#behaviors[image] ?? {};
    const nowMs = this.#cluster.world.clock.wallMs();
    const { restarts, runningMs } = runAt(nowMs - simulated.startedMs, runsMs);
    const ready = held === undefined && runningMs !== undefined && runningMs >= readyAfterMs;
    if (ready !== simulated.ready) Object.assign(simulated, { ready, readyChangedMs: nowMs });
    const waiting = held ?? (runningMs === undefined ? 'CrashLoopBackOff' : undefined);
    const state = waiting === undefined ? { running: {} } : { waiting: { reason: waiting } };
    const lastState = restarts === 0 ? {} : { lastState: { terminated: { exitCode: 1 } } };
    return {
      phase: held === undefined ? 'Running' : 'Pending',
      startTime: formatTime(simulated.startedMs),
      conditions: [
        { type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime: formatTime(simulated.readyChangedMs) },
      ],
      containerStatuses: [{ name, image, imageID: '', ready, restartCount: restarts, state, ...lastState }],
    };
  }
}

/** Ignores pods that were deleted during the simulation step. */
function unlessGone(error: unknown): void {
  if (!(error instanceof ApiError && error.reason === 'NotFound')) throw error;
}
