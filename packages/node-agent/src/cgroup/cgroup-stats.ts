import { join } from 'node:path';
import { readKernelFile } from '../host/kernel-files.ts';
import type { CgroupDirectory } from './cgroups.ts';
import { type ContainerCgroups, hostReading, lineValue, nanosPerTick } from './usage-source.ts';

/** The kernel's counters for a container or the host. Unavailable values are NaN. */
export interface CgroupStats {
  readonly cpuSeconds: number;
  readonly cpuUserSeconds: number;
  readonly cpuSystemSeconds: number;
  readonly periods: number;
  readonly throttledPeriods: number;
  readonly throttledSeconds: number;
  readonly memoryBytes: number;
  readonly workingSetBytes: number;
  readonly memoryPeakBytes: number;
  readonly rssBytes: number;
  readonly cacheBytes: number;
  readonly swapBytes: number;
  readonly mappedFileBytes: number;
  readonly pageFaults: number;
  readonly majorPageFaults: number;
  /** How often the memory limit was reached. */
  readonly memoryLimitHits: number;
  readonly oomKills: number;
  readonly threads: number;
  readonly devices: readonly DeviceStats[];
}

export interface DeviceStats {
  /** `/dev/NAME`, or `MAJOR:MINOR` for a device without a name. */
  readonly device: string;
  readonly reads: number;
  readonly writes: number;
  readonly readBytes: number;
  readonly writtenBytes: number;
}

const unknown = Number.NaN;

/**
 * Reads a container's cgroups (v1 or v2). `deviceNames` is keyed by `MAJOR:MINOR`. Undefined if the container has
 * exited.
 */
export async function containerStats(
  filePrefix: string,
  groups: ContainerCgroups,
  deviceNames: ReadonlyMap<string, string>,
): Promise<CgroupStats | undefined> {
  const read: Read = async (directory, file) =>
    directory === undefined ? '' : await readKernelFile(join(filePrefix, directory.path, file)).catch(() => '');
  const stats = {
    ...(await cpuStats(read, groups)),
    ...(await memoryStats(read, groups.memory)),
    threads: Number.parseFloat(await read(groups.pids, 'pids.current')),
    devices: (await deviceStats(read, groups.io)).map((each) => ({
      ...each,
      device: deviceNames.get(each.device) ?? each.device,
    })),
  };
  return Number.isNaN(stats.cpuSeconds + stats.workingSetBytes) ? undefined : stats;
}

/** Empty for a file that does not exist. */
type Read = (directory: CgroupDirectory | undefined, file: string) => Promise<string>;

async function cpuStats(read: Read, { cpu, throttling }: ContainerCgroups) {
  const stat = await read(throttling, 'cpu.stat');
  const periods = { periods: lineValue(stat, 'nr_periods'), throttledPeriods: lineValue(stat, 'nr_throttled') };
  if (cpu.version === 2) {
    const seconds = (name: string): number => lineValue(stat, `${name}_usec`) / 1e6;
    return {
      ...periods,
      cpuSeconds: seconds('usage'),
      cpuUserSeconds: seconds('user'),
      cpuSystemSeconds: seconds('system'),
      throttledSeconds: seconds('throttled'),
    };
  }
  const ticks = await read(cpu, 'cpuacct.stat');
  return {
    ...periods,
    cpuSeconds: Number.parseFloat(await read(cpu, 'cpuacct.usage')) / 1e9,
    cpuUserSeconds: (lineValue(ticks, 'user') * nanosPerTick) / 1e9,
    cpuSystemSeconds: (lineValue(ticks, 'system') * nanosPerTick) / 1e9,
    throttledSeconds: lineValue(stat, 'throttled_time') / 1e9,
  };
}

async function memoryStats(read: Read, directory: CgroupDirectory) {
  const isV1 = directory.version === 1;
  const stat = await read(directory, 'memory.stat');
  const events = await read(directory, isV1 ? 'memory.oom_control' : 'memory.events');
  const number = async (file: string): Promise<number> => Number.parseFloat(await read(directory, file));
  const counted = (old: string, name = old): number => lineValue(stat, isV1 ? `total_${old}` : name);
  const memoryBytes = await number(isV1 ? 'memory.usage_in_bytes' : 'memory.current');
  return {
    memoryBytes,
    workingSetBytes: Math.max(0, memoryBytes - counted('inactive_file')),
    memoryPeakBytes: await number(isV1 ? 'memory.max_usage_in_bytes' : 'memory.peak'),
    rssBytes: counted('rss', 'anon'),
    cacheBytes: counted('cache', 'file'),
    swapBytes: isV1 ? counted('swap') : await number('memory.swap.current'),
    mappedFileBytes: counted('mapped_file', 'file_mapped'),
    pageFaults: counted('pgfault'),
    majorPageFaults: counted('pgmajfault'),
    memoryLimitHits: isV1 ? await number('memory.failcnt') : lineValue(events, 'max'),
    oomKills: lineValue(events, 'oom_kill'),
  };
}

async function deviceStats(read: Read, directory: CgroupDirectory | undefined): Promise<readonly DeviceStats[]> {
  if (directory?.version === 2) {
    const lines = (await read(directory, 'io.stat')).matchAll(
      /^(\d+:\d+) rbytes=(\d+) wbytes=(\d+) rios=(\d+) wios=(\d+)/gm,
    );
    return [...lines].map(([, device = '', ...numbers]) => {
      const [readBytes = 0, writtenBytes = 0, reads = 0, writes = 0] = numbers.map(Number);
      return { device, reads, writes, readBytes, writtenBytes };
    });
  }
  const bytes = await read(directory, 'blkio.throttle.io_service_bytes');
  const calls = await read(directory, 'blkio.throttle.io_serviced');
  return (bytes.match(/^\d+:\d+(?= Read )/gm) ?? []).map((device) => ({
    device,
    reads: lineValue(calls, `${device} Read`),
    writes: lineValue(calls, `${device} Write`),
    readBytes: lineValue(bytes, `${device} Read`),
    writtenBytes: lineValue(bytes, `${device} Write`),
  }));
}

/** From the text of `/proc/partitions`. */
export function deviceNamesOf(partitions: string): ReadonlyMap<string, string> {
  const lines = partitions.matchAll(/^ *(\d+) +(\d+) +\d+ +(\S+)$/gm);
  return new Map(lines.map(([, major, minor, name]) => [`${major}:${minor}`, `/dev/${name}`]));
}

/** The whole machine, from the texts of `/proc/stat`, `/proc/meminfo` and `/proc/vmstat`. */
export function hostStats(stat: string, memory: string, paging: string): CgroupStats {
  const { cpuNanos = unknown, memoryBytes: workingSetBytes = unknown } = hostReading(stat, memory) ?? {};
  const bytes = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(memory)?.[1]) * 1024;
  const [, user, nice] = /^cpu +(\d+) (\d+)/.exec(stat) ?? [];
  const userNanos = (Number(user) + Number(nice)) * nanosPerTick;
  return {
    cpuSeconds: cpuNanos / 1e9,
    cpuUserSeconds: userNanos / 1e9,
    cpuSystemSeconds: (cpuNanos - userNanos) / 1e9,
    periods: unknown,
    throttledPeriods: unknown,
    throttledSeconds: unknown,
    memoryBytes: bytes('MemTotal') - bytes('MemFree'),
    workingSetBytes,
    memoryPeakBytes: unknown,
    rssBytes: bytes('AnonPages'),
    cacheBytes: bytes('Cached'),
    swapBytes: bytes('SwapTotal') - bytes('SwapFree'),
    mappedFileBytes: bytes('Mapped'),
    pageFaults: lineValue(paging, 'pgfault'),
    majorPageFaults: lineValue(paging, 'pgmajfault'),
    memoryLimitHits: unknown,
    oomKills: lineValue(paging, 'oom_kill'),
    threads: unknown,
    devices: [],
  };
}

/** The counters of one direction of a network interface. */
export interface TrafficStats {
  readonly bytes: number;
  readonly packets: number;
  readonly errors: number;
  readonly dropped: number;
}

export interface InterfaceStats {
  readonly name: string;
  readonly receive: TrafficStats;
  readonly transmit: TrafficStats;
}

/** Loopback, bridges, the machine's ends of veth pairs, and the tunnel devices that the kernel adds to every network namespace. */
const virtualInterface =
  /^(?:lo|docker\d+|berth\d+|br-.*|bv[0-9a-f]{8}|veth.*|(?:tunl|sit|gre|gretap|erspan|ip_vti|ip6_vti|ip6tnl|ip6gre)0)$/;

/** From the text of `/proc/PID/net/dev`. */
export function interfaceStats(text: string): readonly InterfaceStats[] {
  return [...text.matchAll(/^ *([^\s:|]+): *(\d.*)$/gm)].flatMap(([, name = '', columns = '']) => {
    const numbers = columns.split(/\s+/).map(Number);
    const direction = (at: number): TrafficStats => {
      const [bytes = 0, packets = 0, errors = 0, dropped = 0] = numbers.slice(at);
      return { bytes, packets, errors, dropped };
    };
    return virtualInterface.test(name) ? [] : [{ name, receive: direction(0), transmit: direction(8) }];
  });
}
