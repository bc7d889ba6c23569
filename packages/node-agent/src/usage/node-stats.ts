import { readFile } from 'node:fs/promises';
import type { Clock } from '@berth/world';
import {
  type CgroupStats,
  containerStats,
  deviceNamesOf,
  hostStats,
  type InterfaceStats,
  interfaceStats,
} from '../cgroup/cgroup-stats.ts';
import type { CgroupUsage } from '../cgroup/usage-source.ts';
import {
  isMember,
  isRunningMember,
  isSandbox,
  type ObservedContainer,
  type RunningMember,
} from '../pod-model/observed-container.ts';

/** Scrapes within this time share one reading, which bounds the work that clients can cause. */
const reuseMs = 1_000;

export interface ContainerStats {
  readonly container: RunningMember;
  /** The path of its control group. */
  readonly groupId: string;
  readonly stats: CgroupStats;
}

export interface PodStats {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** Undefined if the sandbox is not running. */
  readonly sandbox: ObservedContainer | undefined;
  readonly containers: readonly ContainerStats[];
  /** Includes the last readings of exited containers, so that the counter never decreases. */
  readonly cpuSeconds: number;
  /** Empty for a `hostNetwork` pod. */
  readonly interfaces: readonly InterfaceStats[];
}

export interface NodeStats {
  readonly atMs: number;
  readonly bootedAtMs: number;
  readonly machine: CgroupStats;
  readonly interfaces: readonly InterfaceStats[];
  /** The pods with a running container. */
  readonly pods: readonly PodStats[];
}

export interface NodeStatsOptions {
  readonly containers: () => readonly ObservedContainer[];
  readonly groups: Pick<CgroupUsage, 'groups'>;
  /** The prefix through which this process reaches host paths. */
  readonly filePrefix: string;
  readonly clock: Clock;
}

/** Reads the kernel's counters for the node and its containers, on demand. */
export class NodeStatsReader {
  readonly #options: NodeStatsOptions;
  #last: { readonly stats: Promise<NodeStats>; untilMs: number } | undefined;
  /** CPU seconds by pod: of the containers that were running at the last reading, and of those before. */
  #cpu = new Map<string, { readonly running: ReadonlyMap<string, number>; readonly ended: number }>();

  constructor(options: NodeStatsOptions) {
    this.#options = options;
  }

  read(): Promise<NodeStats> {
    const { clock } = this.#options;
    if (this.#last !== undefined && clock.monotonicMs() < this.#last.untilMs) return this.#last.stats;
    const stats = this.#read().finally(() => {
      reading.untilMs = clock.monotonicMs() + reuseMs;
    });
    const reading = { stats, untilMs: Number.POSITIVE_INFINITY };
    this.#last = reading;
    return stats;
  }

  async #read(): Promise<NodeStats> {
    const { clock, containers } = this.#options;
    const atMs = Math.round(clock.wallMs());
    const [stat = '', memory = '', paging = '', partitions = '', network = ''] = await Promise.all(
      ['stat', 'meminfo', 'vmstat', 'partitions', 'self/net/dev'].map(readProc),
    );
    const deviceNames = deviceNamesOf(partitions);
    const byPod = Map.groupBy(containers(), ({ identity }) => identity.uid);
    for (const uid of this.#cpu.keys()) if (!byPod.has(uid)) this.#cpu.delete(uid);
    const pods = await Promise.all(byPod.values().map((own) => this.#pod(own, deviceNames)));
    const bootedAtMs = Number(/^btime (\d+)$/m.exec(stat)?.[1] ?? 0) * 1000;
    return {
      atMs,
      bootedAtMs,
      machine: hostStats(stat, memory, paging),
      interfaces: interfaceStats(network),
      pods: pods.flat(),
    };
  }

  async #pod(
    all: readonly ObservedContainer[],
    deviceNames: ReadonlyMap<string, string>,
  ): Promise<readonly PodStats[]> {
    const { filePrefix, groups } = this.#options;
    const containers: ContainerStats[] = [];
    for (const container of all.filter(isMember).filter(isRunningMember)) {
      const found = await groups.groups(container.id, container.state.pid).catch(() => undefined);
      const stats = found && (await containerStats(filePrefix, found, deviceNames));
      if (found !== undefined && stats !== undefined) containers.push({ container, groupId: found.id, stats });
    }
    const [first] = containers;
    if (first === undefined) return [];
    const { namespace, pod: name, uid } = first.container.identity;
    const sandbox = all.filter(isSandbox).find(({ state }) => state.kind === 'running');
    const hasNetwork = sandbox?.state.kind === 'running' && sandbox.identity.podIp !== '';
    const interfaces = hasNetwork ? interfaceStats(await readProc(`${sandbox.state.pid}/net/dev`)) : [];
    return [{ namespace, name, uid, sandbox, containers, cpuSeconds: this.#podCpu(uid, containers), interfaces }];
  }

  #podCpu(uid: string, containers: readonly ContainerStats[]): number {
    const running = new Map(
      containers.map(({ container, stats }) => [`${container.id} ${container.state.startedAtMs}`, stats.cpuSeconds]),
    );
    const before = this.#cpu.get(uid);
    let ended = before?.ended ?? 0;
    for (const [run, seconds] of before?.running ?? []) if (!running.has(run)) ended += seconds;
    this.#cpu.set(uid, { running, ended });
    return running.values().reduce((sum, seconds) => sum + seconds, ended);
  }
}

function readProc(path: string): Promise<string> {
  return readFile(`/proc/${path}`, 'utf8').catch(() => '');
}

/** Of all running containers of a pod. */
export function podTotal({ containers }: PodStats, field: Exclude<keyof CgroupStats, 'devices'>): number {
  return containers.reduce((sum, { stats }) => sum + stats[field], 0);
}
