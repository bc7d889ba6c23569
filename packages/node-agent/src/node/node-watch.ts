import { agentWorkReasons } from '@berth/api/health';
import { onSharedTick, type World } from '@berth/world';
import type { CgroupFeature, Engine } from '../engine/engine.ts';
import { missingControllersRemedy, missingControllersText } from './missing-controllers.ts';
import type { ChangingFacts, NodeHealth, NodeProblem, NodeProblems } from './node-status.ts';

/** As often as the kubelet. The engine is asked less often, because that costs more. */
const checkEveryMs = 10_000;
const askEngineEveryMs = 60_000;
/** The kubelet's threshold. */
const memoryBytesMin = 100 * 2 ** 20;
export const evictionMemoryBytesDefault: number = memoryBytesMin;
/** `MemoryPressure` lasts this long after an eviction, so that the replacement is not scheduled to this node. */
const pressureHoldMs = 300_000;
/** Lower than the kubelet's threshold, because nothing is evicted here. */
export const diskFreeShareMin = 0.03;
const pidsFreeShareMin = 0.05;
/** A message names no more paths than this. */
const namedMax = 5;

export interface DiskFindings {
  readonly pressure: NodeProblem | undefined;
  readonly unresponsive: readonly string[];
}

export interface NodeWatchOptions {
  readonly engine: Pick<Engine, 'listImages'>;
  readonly world: Pick<World, 'failures' | 'timers'>;
  readonly disks: { check(): Promise<DiskFindings> };
  /** Undefined when the kernel does not report it. */
  readonly memoryAvailableBytes: () => Promise<number | undefined>;
  /** The share of the kernel's process ids that is free, from 0 to 1. */
  readonly pidsFreeShare: () => Promise<number>;
  /** Problems with the directory of persistent volumes. */
  readonly volumeProblems: () => Promise<NodeProblems>;
  readonly fileSystem?: () => NodeHealth['fileSystem'];
  /** Volumes whose file system has recently been unresponsive. */
  readonly unresponsiveVolumes: () => readonly string[];
  readonly ipv6Address?: () => Promise<NodeHealth['ipv6Address']>;
  /** Called every minute, and whenever the engine responds again. */
  readonly readFacts?: () => Promise<ChangingFacts>;
  readonly unenforced?: readonly CgroupFeature[];
  /** Resolves when this process has applied the network rules once. */
  readonly networkApplied?: Promise<unknown>;
  /** Only called when something has changed. */
  readonly onChange: (health: NodeHealth) => void;
}

/** Checks the health of the machine. */
export class NodeWatch implements Disposable {
  readonly #options: NodeWatchOptions;
  readonly #timers = new DisposableStack();
  #pressureHold: Disposable | undefined;
  #health: NodeHealth = { engineResponds: true, problems: {}, images: [] };

  constructor(options: NodeWatchOptions) {
    this.#options = options;
    this.#timers.use(onSharedTick(options.world.timers, checkEveryMs, () => void this.#check()));
    this.#timers.use(onSharedTick(options.world.timers, askEngineEveryMs, () => void this.#askEngine()));
    const reportWork = () => this.#change({ problems: { ...this.#health.problems, ...this.#workProblems() } });
    this.#timers.use(options.world.failures?.onChange(reportWork));
    if (options.networkApplied === undefined) return;
    this.#health = { ...this.#health, isNetworkPending: true };
    void options.networkApplied.then(() => this.#change({ isNetworkPending: false }));
  }

  [Symbol.dispose](): void {
    this.#timers.dispose();
    this.#pressureHold?.[Symbol.dispose]();
  }

  get health(): NodeHealth {
    return this.#health;
  }

  engineResponds(engineResponds: boolean): void {
    this.#change({ engineResponds });
    if (engineResponds) void this.refresh();
  }

  shutsDown(): void {
    this.#change({ isShuttingDown: true });
  }

  evictedForMemory(): void {
    this.#pressureHold?.[Symbol.dispose]();
    this.#pressureHold = this.#options.world.timers.after(pressureHoldMs, () => {
      this.#pressureHold = undefined;
    });
    this.#change({ problems: { ...this.#health.problems, MemoryPressure: memoryPressure } });
  }

  listensAt(kubeletPort: number): void {
    this.#change({ kubeletPort });
  }

  async refresh(): Promise<void> {
    await Promise.all([this.#check(), this.#askEngine()]);
  }

  async #askEngine(): Promise<void> {
    await Promise.all([this.#readFacts(), this.listImages()]);
  }

  async #readFacts(): Promise<void> {
    this.#change({ facts: await this.#options.readFacts?.().catch(() => this.#health.facts) });
  }

  async listImages(): Promise<void> {
    this.#change({ images: await this.#options.engine.listImages().catch(() => this.#health.images) });
  }

  async #check(): Promise<void> {
    const { disks, memoryAvailableBytes, pidsFreeShare, unresponsiveVolumes, volumeProblems } = this.#options;
    const ipv6Address = await this.#options.ipv6Address?.();
    const { pressure, unresponsive } = await disks.check();
    const isMemoryLow = ((await memoryAvailableBytes()) ?? memoryBytesMin) < memoryBytesMin;
    const problems: NodeProblems = {
      MemoryPressure: isMemoryLow || this.#pressureHold !== undefined ? memoryPressure : undefined,
      DiskPressure: pressure,
      PIDPressure: (await pidsFreeShare()) < pidsFreeShareMin ? pidPressure : undefined,
      FileSystemUnresponsive: unresponsiveProblem([...unresponsive, ...unresponsiveVolumes()]),
      CgroupControllersMissing: controllerProblem(this.#options.unenforced ?? []),
      ...(await volumeProblems()),
      ...this.#workProblems(),
    };
    this.#change({ problems, ipv6Address, fileSystem: this.#options.fileSystem?.() });
  }

  #workProblems(): NodeProblems {
    const { failures } = this.#options.world;
    const problem = (message?: string) =>
      message === undefined ? undefined : { reason: agentWorkReasons.failing, message };
    return {
      NetworkUnavailable: problem(failures?.summary('network')),
      AgentDegraded: problem(failures?.summary('warning')),
    };
  }

  #change(change: Partial<NodeHealth>): void {
    const health = { ...this.#health, ...change };
    if (JSON.stringify(health) === JSON.stringify(this.#health)) return;
    this.#health = health;
    this.#options.onChange(health);
  }
}

const memoryPressure: NodeProblem = {
  reason: 'HasInsufficientMemory',
  message:
    'the node has too little memory available. Set memory limits on its pods, or move some of them to other nodes',
};

const pidPressure: NodeProblem = {
  reason: 'HasInsufficientPID',
  message:
    'the node has too few process ids available. Stop the pod that uses them, or lower --pod-max-pids of the agent',
};

function controllerProblem(unenforced: readonly CgroupFeature[]): NodeProblem | undefined {
  if (unenforced.length === 0) return undefined;
  return { reason: 'LimitsNotEnforced', message: `${missingControllersText(unenforced)}. ${missingControllersRemedy}` };
}

function unresponsiveProblem(paths: readonly string[]): NodeProblem | undefined {
  if (paths.length === 0) return undefined;
  const message = `the file system is not responding at ${someOf(paths)}. Check its NFS server or disk; containers that need it cannot start`;
  return { reason: 'FileCallTimedOut', message };
}

/** The first few in alphabetical order, so that a message stays short and stable. */
export function someOf(texts: readonly string[]): string {
  const rest = texts.length - namedMax;
  return texts.toSorted().slice(0, namedMax).join(', ') + (rest > 0 ? ` and ${rest} more` : '');
}
