import { constants, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { copyMarginBytes, copyMemoryBytesMin } from '@berth/api';
import type { EngineInfo } from '../engine/engine.ts';
import type { HostCommands } from '../host/host-commands.ts';
import { readKernelFile } from '../host/kernel-files.ts';
import { type CgroupController, type CgroupDirectory, cgroupDirectory, cgroupMounts } from './cgroups.ts';
import { cgroupsOfCopies, type EngineCgroups, parentCgroupName } from './pod-cgroups.ts';
import { cgroupMemory } from './usage-source.ts';

export interface CopyCgroupOptions {
  readonly commands: Pick<HostCommands, 'filePrefix' | 'mountTable' | 'readCgroupFile' | 'runOnHost'>;
  readonly engine: EngineCgroups & Pick<EngineInfo, 'memoryBytes'>;
  /** Of the machine. Undefined when the kernel does not report it. */
  readonly availableBytes: () => Promise<number | undefined>;
}

interface Directories {
  readonly memory: CgroupDirectory;
  readonly cpu: CgroupDirectory | undefined;
  readonly blkio: CgroupDirectory | undefined;
}

/**
 * No swap, and a tenth of the usual weights. With the lowest, one busy process of production would make the health
 * checks of a copy fail. A file is missing if the kernel lacks swap, or the disk scheduler that it is for.
 */
const settings: readonly (readonly [controller: keyof Directories, version: 1 | 2, file: string, value: number])[] = [
  ['memory', 1, 'memory.swappiness', 0],
  ['memory', 2, 'memory.swap.max', 0],
  ['cpu', 1, 'cpu.shares', 102],
  ['cpu', 2, 'cpu.weight', 10],
  ['blkio', 1, 'blkio.weight', 50],
  ['blkio', 1, 'blkio.bfq.weight', 10],
  ['blkio', 2, 'io.weight', 10],
  ['blkio', 2, 'io.bfq.weight', 10],
];
const existingFile = constants.O_WRONLY | constants.O_TRUNC;
const systemdSettings = ['MemorySwapMax=0', 'CPUWeight=10', 'IOWeight=10'];
/** The limit stays while it is within this part of the margin, because a change with systemd starts a process. */
const toleratedShare = 0.25;

/** The cgroup that contains the pods of all copies (v1 or v2). The engine creates it with the first sandbox. */
export class CopyCgroup {
  readonly #options: CopyCgroupOptions;
  readonly #name: string;
  #directories: Directories | undefined;

  constructor(options: CopyCgroupOptions) {
    this.#options = options;
    this.#name = basename(parentCgroupName(cgroupsOfCopies(options.engine)));
  }

  /** Limits the copies to what they hold, plus the available memory beyond the margin. `pid` is one of their sandboxes. */
  async limit(pid: number): Promise<void> {
    const { availableBytes, commands, engine } = this.#options;
    if (engine.unenforced.includes('memory-limits')) throw new Error('the container engine cannot limit memory');
    const directories = this.#directories ?? (await this.#find(pid));
    this.#directories = directories;
    const { memory } = directories;
    const [available, used] = await Promise.all([availableBytes(), cgroupMemory(commands.filePrefix, memory)]);
    if (available === undefined) throw new Error('the kernel does not report the available memory');
    const marginBytes = copyMarginBytes(engine.memoryBytes);
    // The file cache of the copies already counts as available.
    const heldBytes = used.memoryBytes - (used.fileCacheBytes ?? 0);
    const bytes = Math.max(copyMemoryBytesMin, heldBytes + Math.max(0, available - marginBytes));
    const limitFile = this.#pathOf(memory, memory.version === 1 ? 'memory.limit_in_bytes' : 'memory.max');
    if (Math.abs(Number(await readKernelFile(limitFile)) - bytes) < marginBytes * toleratedShare) return;
    // Without this, systemd would restore its own values on the next daemon reload.
    if (engine.cgroupDriver === 'systemd')
      await commands.runOnHost('systemctl', [
        'set-property',
        '--runtime',
        this.#name,
        `MemoryMax=${bytes}`,
        ...systemdSettings,
      ]);
    for (const [controller, version, file, value] of settings) {
      const directory = directories[controller];
      if (directory?.version === version)
        await writeFile(this.#pathOf(directory, file), String(value), { flag: existingFile }).catch(() => undefined);
    }
    await writeFile(limitFile, String(bytes), { flag: existingFile });
  }

  #pathOf({ path }: CgroupDirectory, file: string): string {
    return join(this.#options.commands.filePrefix, path, file);
  }

  async #find(pid: number): Promise<Directories> {
    const { commands } = this.#options;
    const [mounts = '', groups = ''] = await Promise.all(
      [commands.mountTable, `/proc/${pid}/cgroup`].map((path) => commands.readCgroupFile(path)),
    );
    const above = (controller: CgroupController): CgroupDirectory | undefined => {
      const own = cgroupDirectory(cgroupMounts(mounts), groups, controller);
      const end = own?.path.lastIndexOf(`/${this.#name}/`) ?? -1;
      return own && end >= 0 ? { ...own, path: join(own.path.slice(0, end), this.#name) } : undefined;
    };
    const memory = above('memory');
    if (memory === undefined) throw new Error(`the pod is not in the memory cgroup ${this.#name}`);
    return { memory, cpu: above('cpu'), blkio: above('blkio') };
  }
}
