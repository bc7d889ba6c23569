import { readFile, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import type { ContainerLimits } from '../engine/container-spec.ts';
import type { CgroupFeature, EngineInfo } from '../engine/engine.ts';
import type { HostCommands } from '../host/host-commands.ts';
import type { PodCgroups } from '../pod-model/pod-ports.ts';
import { type CgroupController, type CgroupDirectory, cgroupDirectory, cgroupMounts } from './cgroups.ts';
import { cgroupMemory } from './usage-source.ts';

const periodMicros = 100_000;
const defaultWeight = 100;

export type EngineCgroups = Pick<EngineInfo, 'cgroupDriver' | 'cgroupParent' | 'unenforced'>;

/** The cgroup that contains all pods. Their requests compare within it, and together they have the weight of one cgroup. */
export function parentCgroupName({ cgroupDriver, cgroupParent }: EngineCgroups): string {
  return cgroupParent ?? (cgroupDriver === 'systemd' ? 'berth.slice' : '/berth');
}

/** The engine's settings for the pods of copies, whose parent is beside that of the other pods. A hyphen would nest a slice. */
export function cgroupsOfCopies(engine: EngineCgroups): EngineCgroups {
  return { ...engine, cgroupParent: parentCgroupName(engine).replace(/(?:\.slice)?$/, '_copies$&') };
}

/** The name of the cgroup of a pod with pod-level resources. */
export function podCgroupName(uid: string, engine: EngineCgroups): string {
  const parent = parentCgroupName(engine);
  if (engine.cgroupDriver !== 'systemd') return `${parent}/pod${uid}`;
  return `${basename(parent, '.slice')}-pod${uid.replaceAll('-', '_')}.slice`;
}

/** Manages pod cgroups (v1 or v2). The engine creates a pod's cgroup together with its first container. */
export class HostPodCgroups implements PodCgroups {
  readonly #commands: HostCommands;
  readonly #engine: EngineCgroups;

  constructor(commands: HostCommands, engine: EngineCgroups) {
    this.#commands = commands;
    this.#engine = engine;
  }

  /** `pid` is the pod's sandbox. Skips what the engine cannot enforce. */
  async limit(pid: number, limits: ContainerLimits): Promise<void> {
    const { cgroupDriver, unenforced } = this.#engine;
    const { cpuQuotaMicros: quota, cpuShares: shares, memoryBytes: bytes } = limits;
    const groupFor = (feature: CgroupFeature, counted: CgroupController) =>
      unenforced.includes(feature) ? undefined : this.#groupOfPod(pid, counted);
    const [requests, cpu, memory] = await Promise.all([
      groupFor('cpu-requests', 'cpu'),
      groupFor('cpu-limits', 'cpu'),
      groupFor('memory-limits', 'memory'),
    ]);
    if (memory !== undefined && bytes > 0) {
      const { memoryBytes: used } = await cgroupMemory(this.#commands.filePrefix, memory);
      if (used >= bytes) throw new Error(`attempting to set pod memory limit (${bytes}) below current usage (${used})`);
    }
    const weight = requests?.version === 2 ? await this.#weightOf(shares, pid) : linearWeight(shares);
    if (requests?.version === 1) await this.#write(requests, 'cpu.shares', shares);
    if (requests?.version === 2) await this.#write(requests, 'cpu.weight', weight);
    if (cpu?.version === 1) {
      await this.#write(cpu, 'cpu.cfs_period_us', periodMicros);
      await this.#write(cpu, 'cpu.cfs_quota_us', quota === 0 ? -1 : quota);
    }
    if (cpu?.version === 2) await this.#write(cpu, 'cpu.max', `${quota === 0 ? 'max' : quota} ${periodMicros}`);
    if (memory?.version === 1) await this.#write(memory, 'memory.limit_in_bytes', bytes === 0 ? -1 : bytes);
    if (memory?.version === 2) await this.#write(memory, 'memory.max', bytes === 0 ? 'max' : bytes);
    const group = requests ?? cpu ?? memory;
    if (cgroupDriver === 'systemd' && group !== undefined)
      await this.#updateSystemd(basename(group.path), limits, weight);
  }

  /**
   * The pod competes with the containers of other pods, so it needs the conversion of their runtime. The sandbox shows
   * which one that is: only the newer one turns its 1,024 shares into the default weight.
   */
  async #weightOf(shares: number, sandboxPid: number): Promise<number> {
    const { path } = await this.#directory(sandboxPid, 'cpu');
    const ofSandbox = Number(await readFile(join(this.#commands.filePrefix, path, 'cpu.weight'), 'utf8'));
    return ofSandbox === defaultWeight ? quadraticWeight(shares) : linearWeight(shares);
  }

  async memoryInUse(pid: number): Promise<number | undefined> {
    const directory = await this.#directory(pid, 'memory').catch(() => undefined);
    return directory && (await cgroupMemory(this.#commands.filePrefix, directory)).memoryBytes;
  }

  /** Does nothing if the cgroup does not exist. */
  async remove(uid: string): Promise<void> {
    for (const engine of [this.#engine, cgroupsOfCopies(this.#engine)]) await this.#remove(podCgroupName(uid, engine));
  }

  async #remove(name: string): Promise<void> {
    if (this.#engine.cgroupDriver !== 'systemd') await this.#removeIfEmpty(name);
    else {
      // systemd keeps the files of `set-property` after the slice has stopped.
      const script = 'systemctl stop "$0"; rm -rf "/run/systemd/system.control/$0.d"';
      await this.#commands.runOnHost('sh', ['-c', script, name]).catch(() => undefined);
    }
  }

  /** Other nodes on this machine may still use the parent. So a slice stays, because stopping it would stop their pods. */
  async removeParent(): Promise<void> {
    if (this.#engine.cgroupDriver === 'systemd') return;
    for (const engine of [this.#engine, cgroupsOfCopies(this.#engine)])
      await this.#removeIfEmpty(parentCgroupName(engine));
  }

  async #removeIfEmpty(name: string): Promise<void> {
    const script = 'rmdir "/sys/fs/cgroup$0" /sys/fs/cgroup/*"$0"';
    await this.#commands.runOnHost('sh', ['-c', script, name]).catch(() => undefined);
  }

  /** Without this, systemd would restore its own values on the next daemon reload. */
  async #updateSystemd(slice: string, { cpuQuotaMicros, memoryBytes }: ContainerLimits, weight: number): Promise<void> {
    const settings = [
      `CPUWeight=${weight}`,
      `CPUQuota=${cpuQuotaMicros === 0 ? '' : `${(cpuQuotaMicros * 100) / periodMicros}%`}`,
      `MemoryMax=${memoryBytes === 0 ? 'infinity' : memoryBytes}`,
    ];
    await this.#commands.runOnHost('systemctl', ['set-property', '--runtime', slice, ...settings]);
  }

  async #groupOfPod(pid: number, counted: CgroupController): Promise<CgroupDirectory> {
    const { path, version } = await this.#directory(pid, counted);
    return { version, path: dirname(path) };
  }

  async #directory(pid: number, counted: CgroupController): Promise<CgroupDirectory> {
    const { mountTable } = this.#commands;
    const [mounts, groups] = await Promise.all(
      [mountTable, `/proc/${pid}/cgroup`].map((path) => this.#commands.readCgroupFile(path)),
    );
    const directory = cgroupDirectory(cgroupMounts(mounts ?? ''), groups ?? '', counted);
    if (directory === undefined) throw new Error(`the host has no ${counted} cgroup controller`);
    return directory;
  }

  /** Skips unchanged values, because the kernel rejects some values that it reports itself. */
  async #write({ path }: CgroupDirectory, file: string, value: string | number): Promise<void> {
    const place = join(this.#commands.filePrefix, path, file);
    const before = await readFile(place, 'utf8');
    if (before.trim() !== String(value)) await writeFile(place, String(value));
  }
}

/** Converts v1 CPU shares to a v2 weight, as older runtimes do. */
function linearWeight(shares: number): number {
  return 1 + Math.floor(((shares - 2) * 9999) / 262_142);
}

/** The conversion of newer runtimes, which maps the smallest, default and largest shares to those weights. */
function quadraticWeight(shares: number): number {
  const bits = Math.log2(shares);
  return Math.ceil(10 ** (((bits - 1) * (bits + 126)) / 612));
}
