import { join } from 'node:path';
import type { HostCommands } from '../host/host-commands.ts';
import { readKernelFile } from '../host/kernel-files.ts';
import { type CgroupDirectory, type CgroupMount, cgroupDirectory, cgroupMounts } from './cgroups.ts';

/** Cumulative CPU time and current memory usage. */
export interface UsageReading {
  /** CPU time since the start, summed over all CPUs. */
  readonly cpuNanos: number;
  /** The working set: memory in use, excluding what the kernel can reclaim at any time. */
  readonly memoryBytes: number;
  /** The part of the working set that caches recently used files. */
  readonly fileCacheBytes?: number | undefined;
}

/** A source of usage readings. Undefined means unavailable, e.g. because the process has just exited. */
export interface UsageSource {
  /** `pid`: the container's first process. */
  container(containerId: string, pid: number): Promise<UsageReading | undefined>;
  machine(): Promise<UsageReading | undefined>;
  /** Forgets all containers but these. */
  retainOnly(containerIds: ReadonlySet<string>): void;
}

type CgroupReader = Pick<HostCommands, 'filePrefix' | 'mountTable' | 'readCgroupFile'>;

/** The cgroups of a container. With cgroup v2 they are all the same. */
export interface ContainerCgroups {
  /** The path of the group within its hierarchy. */
  readonly id: string;
  readonly cpu: CgroupDirectory;
  readonly memory: CgroupDirectory;
  readonly throttling: CgroupDirectory | undefined;
  readonly io: CgroupDirectory | undefined;
  readonly pids: CgroupDirectory | undefined;
}

/** The tick length of `/proc/stat` (USER_HZ), which is the same on all platforms that Node.js supports. */
export const nanosPerTick = 10_000_000;

/** Reads usage from the engine's cgroups (v1 or v2), as the kubelet does. */
export class CgroupUsage implements UsageSource {
  readonly #commands: CgroupReader;
  readonly #directories = new Map<string, ContainerCgroups>();
  #mounts: Promise<readonly CgroupMount[]> | undefined;

  constructor(commands: CgroupReader) {
    this.#commands = commands;
  }

  async container(containerId: string, pid: number): Promise<UsageReading | undefined> {
    try {
      const groups = await this.groups(containerId, pid);
      if (groups === undefined) return undefined;
      const [cpuNanos, memory] = await Promise.all([
        this.#cpuNanos(groups.cpu),
        cgroupMemory(this.#commands.filePrefix, groups.memory),
      ]);
      return Number.isNaN(cpuNanos + memory.memoryBytes) ? undefined : { cpuNanos, ...memory };
    } catch {
      // The container has exited and its cgroups are gone. After a restart it may have different ones.
      this.#directories.delete(containerId);
      return undefined;
    }
  }

  /** Rejects if the process has exited. */
  async groups(containerId: string, pid: number): Promise<ContainerCgroups | undefined> {
    const groups = this.#directories.get(containerId) ?? (await this.#groupsOf(pid));
    if (groups !== undefined) this.#directories.set(containerId, groups);
    return groups;
  }

  async machine(): Promise<UsageReading | undefined> {
    try {
      const [stat, memory] = await Promise.all([readKernelFile('/proc/stat'), readKernelFile('/proc/meminfo')]);
      return hostReading(stat, memory);
    } catch {
      return undefined;
    }
  }

  retainOnly(containerIds: ReadonlySet<string>): void {
    for (const id of this.#directories.keys()) if (!containerIds.has(id)) this.#directories.delete(id);
  }

  async #groupsOf(pid: number): Promise<ContainerCgroups | undefined> {
    this.#mounts ??= this.#commands.readCgroupFile(this.#commands.mountTable).then(cgroupMounts);
    const mounts = await this.#mounts.catch((error: unknown) => {
      this.#mounts = undefined;
      throw error;
    });
    const groups = await this.#commands.readCgroupFile(`/proc/${pid}/cgroup`);
    const cpu = cgroupDirectory(mounts, groups, 'cpuacct');
    const memory = cgroupDirectory(mounts, groups, 'memory');
    if (cpu === undefined || memory === undefined) return undefined;
    const [throttling, io, pids] = (['cpu', 'blkio', 'pids'] as const).map((name) =>
      cgroupDirectory(mounts, groups, name),
    );
    const id = (memory.version === 1 ? /^\d+:(?:[^:\n]*,)?memory[^:\n]*:(.*)$/m : /^0::(.*)$/m).exec(groups)?.[1] ?? '';
    return { id, cpu, memory, throttling, io, pids };
  }

  async #cpuNanos({ version, path }: CgroupDirectory): Promise<number> {
    if (version === 1) return Number(await this.#read(path, 'cpuacct.usage'));
    return lineValue(await this.#read(path, 'cpu.stat'), 'usage_usec') * 1_000;
  }

  #read(directory: string, file: string): Promise<string> {
    return readKernelFile(join(this.#commands.filePrefix, directory, file));
  }
}

/** The working set of a cgroup: its memory usage minus inactive file pages. */
export async function cgroupMemory(
  filePrefix: string,
  { version, path }: CgroupDirectory,
): Promise<Omit<UsageReading, 'cpuNanos'>> {
  const [usage = '', stat = ''] = await Promise.all(
    [version === 1 ? 'memory.usage_in_bytes' : 'memory.current', 'memory.stat'].map((file) =>
      readKernelFile(join(filePrefix, path, file)),
    ),
  );
  const inactive = lineValue(stat, version === 1 ? 'total_inactive_file' : 'inactive_file');
  const active = lineValue(stat, version === 1 ? 'total_active_file' : 'active_file');
  return { memoryBytes: Math.max(0, Number(usage) - inactive), fileCacheBytes: active || undefined };
}

/** From the texts of `/proc/stat` and `/proc/meminfo`, which are the same under both versions of control groups. */
export function hostReading(stat: string, memory: string): UsageReading | undefined {
  const [, ...ticks] = (stat.split('\n', 1)[0] ?? '').split(/\s+/).map(Number);
  const [user = Number.NaN, nice = 0, system = 0, _idle, _waiting, interrupts = 0, softInterrupts = 0] = ticks;
  const kib = (name: string): number => Number(new RegExp(`^${name}:\\s+(\\d+) kB$`, 'm').exec(memory)?.[1]);
  const memoryKib = kib('MemTotal') - kib('MemFree') - kib('Inactive\\(file\\)');
  const cpuNanos = (user + nice + system + interrupts + softInterrupts) * nanosPerTick;
  if (Number.isNaN(cpuNanos + memoryKib)) return undefined;
  const fileCacheBytes = kib('Active\\(file\\)') * 1024 || undefined;
  return { cpuNanos, memoryBytes: Math.max(0, memoryKib) * 1024, fileCacheBytes };
}

/** Reads a value from a file with a name and a number on each line. */
export function lineValue(text: string, name: string): number {
  return Number(new RegExp(`^${name} (\\d+)$`, 'm').exec(text)?.[1]);
}
