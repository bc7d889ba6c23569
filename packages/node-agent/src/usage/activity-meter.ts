import type { Pod } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { Clock } from '@berth/world';
import { interfaceStats } from '../cgroup/cgroup-stats.ts';
import { readKernelFile } from '../host/kernel-files.ts';
import type { Log } from '../logging/log.ts';
import { isSandbox, type ObservedContainer } from '../pod-model/observed-container.ts';
import type { StorageStats } from './storage-stats.ts';

/** The step of the servers' history. Averages cover about this time, so that a short burst counts. */
const windowMs = 30_000;
/** Counters and volumes are read with the first report after this time. */
const readEveryMs = 14_000;
/** The key of the whole machine among the pod UIDs. */
const wholeHost = '';

export interface ActivityMeterOptions {
  readonly containers: () => readonly ObservedContainer[];
  readonly pods: () => readonly Pod[];
  readonly storage: Pick<StorageStats, 'volumes'>;
  /** The text of `/proc/PROCESS/net/dev`. Default: the file is read. */
  readonly readDevices?: (process: string) => Promise<string>;
  readonly clock: Clock;
  readonly log: Log;
}

interface Counters {
  /** The process whose network namespace was read. Another one has other counters. */
  readonly process: string;
  readonly atMs: number;
  readonly received: number;
  readonly transmitted: number;
}

type CpuAverage = Pick<agentV1.Usage, 'cpuNanocores' | 'windowMs'>;

/** Adds what the graphs need to the usage reports. It has no timer, and a report never waits for it. */
export class ActivityMeter {
  readonly #options: ActivityMeterOptions;
  #cpu = new Map<string, readonly CpuAverage[]>();
  #counters = new Map<string, readonly Counters[]>();
  #volumes = new Map<string, agentV1.ClaimUsage[]>();
  #takenAtMs: number | undefined;
  #dueMs = 0;

  constructor(options: ActivityMeterOptions) {
    this.#options = options;
  }

  addTo(usage: agentV1.NodeUsage): agentV1.NodeUsage {
    // The same measurement is reported again when the metrics of applications arrive.
    if (usage.takenAtMs !== this.#takenAtMs) this.#noteCpu(usage);
    if (this.#options.clock.monotonicMs() >= this.#dueMs) void this.#read();
    const pods = usage.pods.map((pod) => ({ ...pod, activity: this.#activityOf(pod.uid) }));
    return { ...usage, pods, activity: this.#activityOf(wholeHost) };
  }

  #noteCpu({ node, pods, takenAtMs }: agentV1.NodeUsage): void {
    const cpu = new Map<string, readonly CpuAverage[]>();
    const note = (key: string, parts: readonly agentV1.Usage[]): void => {
      if (parts.length === 0) return;
      const latest = {
        cpuNanocores: parts.reduce((sum, part) => sum + part.cpuNanocores, 0),
        windowMs: Math.max(...parts.map((part) => part.windowMs)),
      };
      let coveredMs = 0;
      const isRecent = (average: CpuAverage): boolean => {
        coveredMs += average.windowMs;
        return average === latest || coveredMs - average.windowMs / 2 < windowMs;
      };
      cpu.set(key, [latest, ...(this.#cpu.get(key) ?? [])].filter(isRecent));
    };
    note(wholeHost, node === undefined ? [] : [node]);
    for (const { containers, uid } of pods)
      note(
        uid,
        containers.flatMap(({ usage }) => usage ?? []),
      );
    this.#cpu = cpu;
    this.#takenAtMs = takenAtMs;
  }

  #activityOf(key: string): agentV1.Activity | undefined {
    const averages = this.#cpu.get(key);
    if (averages === undefined) return undefined;
    const coveredMs = averages.reduce((sum, average) => sum + average.windowMs, 0);
    const weighted = averages.reduce((sum, average) => sum + average.cpuNanocores * average.windowMs, 0);
    const activity = { cpuNanocores: Math.round(weighted / coveredMs), volumes: this.#volumes.get(key) ?? [] };
    const counters = this.#counters.get(key) ?? [];
    const [first, last] = [counters[0], counters.at(-1)];
    if (first === undefined || last === undefined || last.atMs === first.atMs) return activity;
    const rate = (field: 'received' | 'transmitted'): number =>
      Math.round(((last[field] - first[field]) * 1000) / (last.atMs - first.atMs));
    return { ...activity, receiveBytesPerSecond: rate('received'), transmitBytesPerSecond: rate('transmitted') };
  }

  async #read(): Promise<void> {
    const { clock, containers, log } = this.#options;
    const startedMs = clock.monotonicMs();
    this.#dueMs = Number.POSITIVE_INFINITY;
    try {
      const processes = new Map([[wholeHost, 'self']]);
      const mounted = new Set<string>();
      for (const { identity, state } of containers().filter(isSandbox)) {
        if (state.kind !== 'running') continue;
        mounted.add(identity.uid);
        // A pod in the network of its node has no address and no counters of its own.
        if (identity.podIp !== '') processes.set(identity.uid, String(state.pid));
      }
      await Promise.all([this.#readCounters(processes), this.#readVolumes(mounted)]);
    } catch (error) {
      log.warn({ error }, 'cannot measure the usage of the network and of volumes');
    } finally {
      this.#dueMs = startedMs + readEveryMs;
    }
  }

  async #readCounters(processes: ReadonlyMap<string, string>): Promise<void> {
    const { clock, readDevices = (process) => readKernelFile(`/proc/${process}/net/dev`) } = this.#options;
    const counters = new Map<string, readonly Counters[]>();
    for (const [key, process] of processes) {
      const interfaces = interfaceStats(await readDevices(process).catch(() => ''));
      if (interfaces.length === 0) continue;
      const received = interfaces.reduce((sum, { receive }) => sum + receive.bytes, 0);
      const transmitted = interfaces.reduce((sum, { transmit }) => sum + transmit.bytes, 0);
      const earlier = this.#counters.get(key) ?? [];
      const last = earlier.at(-1);
      const isContinued = last?.process === process && last.received <= received && last.transmitted <= transmitted;
      const latest = { process, atMs: clock.monotonicMs(), received, transmitted };
      counters.set(key, [...(isContinued ? earlier.slice(-2) : []), latest]);
    }
    this.#counters = counters;
  }

  /** The volumes of a terminating pod are left alone, because counting their files would delay the unmount. */
  async #readVolumes(mounted: ReadonlySet<string>): Promise<void> {
    const { pods, storage } = this.#options;
    const running = pods().filter(
      ({ metadata }) => mounted.has(metadata.uid ?? '') && metadata.deletionTimestamp === undefined,
    );
    const measured = running.map(async (pod): Promise<[string, agentV1.ClaimUsage[]]> => {
      const volumes = await storage.volumes(pod, { emptyDirs: false });
      const claims = volumes.map(({ capacityBytes, claim = '', usedBytes }) => ({ claim, usedBytes, capacityBytes }));
      return [pod.metadata.uid ?? '', claims.filter(({ capacityBytes }) => Number.isSafeInteger(capacityBytes))];
    });
    this.#volumes = new Map(await Promise.all(measured));
  }
}
