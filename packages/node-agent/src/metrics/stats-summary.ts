import { formatTime, type Pod } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import type { CgroupStats, InterfaceStats } from '../cgroup/cgroup-stats.ts';
import { type ContainerStats, type NodeStats, type PodStats, podTotal } from '../usage/node-stats.ts';
import type { FileSystemStats, StorageStats } from '../usage/storage-stats.ts';

export interface SummarySources {
  readonly nodeName: string;
  readonly memoryBytes: number;
  readonly stats: NodeStats;
  /** The CPU averages that the agent measures for `kubectl top`. */
  readonly usage: Pick<agentV1.NodeUsage, 'node' | 'pods'> | undefined;
  readonly podOf: (uid: string) => Pod | undefined;
  /** Undefined when only CPU and memory are asked for. */
  readonly storage: SummaryStorage | undefined;
}

interface SummaryStorage {
  readonly stats: Pick<StorageStats, 'container' | 'fileSystem' | 'volumes'>;
  readonly dataDir: string;
  readonly engineDirectory: string;
}

interface SummaryContext extends SummarySources {
  readonly time: string;
  readonly nodeFs: FileSystemStats | undefined;
  readonly imageFs: FileSystemStats | undefined;
}

/** `/stats/summary` in the form of the kubelet's `stats/v1alpha1`, as JSON. What is not known is left out. */
export async function statsSummary(sources: SummarySources): Promise<string> {
  const { memoryBytes, nodeName, stats, storage, usage } = sources;
  const time = formatTime(stats.atMs);
  const [nodeFs, imageFs] = await Promise.all([
    storage?.stats.fileSystem(storage.dataDir),
    storage?.stats.fileSystem(storage.engineDirectory),
  ]);
  const context = { ...sources, time, nodeFs, imageFs };
  const node = {
    nodeName,
    startTime: formatTime(stats.bootedAtMs),
    cpu: cpuOf(time, stats.machine.cpuSeconds, usage?.node?.cpuNanocores),
    memory: memoryOf(time, (field) => stats.machine[field], memoryBytes),
    network: storage && networkOf(time, stats.interfaces),
    fs: nodeFs && { time, ...nodeFs },
    runtime: imageFs && { imageFs: { time, ...imageFs }, containerFs: { time, ...imageFs } },
  };
  const pods = await Promise.all(stats.pods.map((pod) => podSummary(context, pod)));
  return JSON.stringify({ node, pods }, (_key, value: unknown) => (Number.isNaN(value) ? undefined : value));
}

async function podSummary(context: SummaryContext, pod: PodStats): Promise<object> {
  const { nodeFs, podOf, storage, time, usage } = context;
  const { name, namespace, uid } = pod;
  const object = podOf(uid);
  const averages = usage?.pods.find((each) => each.uid === uid)?.containers ?? [];
  const [containers, volumes = []] = await Promise.all([
    Promise.all(pod.containers.map((container) => containerSummary(context, container, averages))),
    object && storage?.stats.volumes(object, { emptyDirs: true }),
  ]);
  const sum = (values: readonly (number | undefined)[]): number =>
    values.reduce<number>((total, value) => total + (value ?? Number.NaN), 0);
  const limits = pod.containers.map(({ container }) => container.limits.memoryBytes);
  const ephemeral = [
    ...containers.flatMap(({ logs, rootfs }) => [logs, rootfs]),
    ...volumes.filter(({ isEphemeral }) => isEphemeral),
  ];
  return {
    podRef: { name, namespace, uid },
    startTime: object?.status?.startTime ?? containers[0]?.startTime,
    containers,
    cpu: cpuOf(time, pod.cpuSeconds, sum(containers.map(({ cpu }) => cpu.usageNanoCores))),
    memory: memoryOf(time, (field) => podTotal(pod, field), limits.includes(0) ? 0 : sum(limits)),
    network: storage && networkOf(time, pod.interfaces),
    volume:
      storage &&
      volumes.map(({ claim, isEphemeral: _isEphemeral, ...volume }) => ({
        time,
        ...volume,
        pvcRef: claim && { name: claim, namespace },
      })),
    'ephemeral-storage': partOf(time, nodeFs, sum(ephemeral.map((part) => part?.usedBytes))),
    process_stats: storage && { process_count: podTotal(pod, 'threads') },
  };
}

async function containerSummary(
  { imageFs, storage, time }: SummaryContext,
  { container, stats }: ContainerStats,
  averages: readonly agentV1.ContainerUsage[],
) {
  const name = container.identity.container;
  const disk = await storage?.stats.container(container.id);
  return {
    name,
    startTime: formatTime(container.state.startedAtMs),
    cpu: cpuOf(time, stats.cpuSeconds, averages.find((each) => each.name === name)?.usage?.cpuNanocores),
    memory: memoryOf(time, (field) => stats[field], container.limits.memoryBytes),
    rootfs: disk && partOf(time, imageFs, disk.rootBytes),
    logs: disk && partOf(time, imageFs, disk.logBytes),
  };
}

function cpuOf(time: string, seconds: number, usageNanoCores: number | undefined) {
  return { time, usageNanoCores, usageCoreNanoSeconds: Math.round(seconds * 1e9) };
}

/** `limitBytes`: 0 for none. */
function memoryOf(
  time: string,
  read: (field: Exclude<keyof CgroupStats, 'devices'>) => number,
  limitBytes: number,
): object {
  const workingSetBytes = read('workingSetBytes');
  return {
    time,
    availableBytes: limitBytes === 0 ? undefined : Math.max(0, limitBytes - workingSetBytes),
    usageBytes: read('memoryBytes'),
    workingSetBytes,
    rssBytes: read('rssBytes'),
    pageFaults: read('pageFaults'),
    majorPageFaults: read('majorPageFaults'),
  };
}

function networkOf(time: string, stats: readonly InterfaceStats[]): object | undefined {
  const interfaces = stats.map(({ name, receive, transmit }) => {
    return {
      name,
      rxBytes: receive.bytes,
      rxErrors: receive.errors,
      txBytes: transmit.bytes,
      txErrors: transmit.errors,
    };
  });
  const main = interfaces.find(({ name }) => name === 'eth0') ?? interfaces[0];
  return main && { time, ...main, interfaces };
}

/** The stats of a shared file system, with the usage of one consumer. */
function partOf(time: string, whole: FileSystemStats | undefined, usedBytes: number) {
  return whole && { time, ...whole, usedBytes, inodesUsed: undefined };
}
