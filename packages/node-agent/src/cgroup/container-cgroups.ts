import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { containerProcesses } from '../host/container-processes.ts';
import type { HostCommands } from '../host/host-commands.ts';
import { type CgroupDirectory, type CgroupMount, cgroupDirectory, cgroupMounts } from './cgroups.ts';

export interface ContainerCgroupsOptions {
  readonly commands: Pick<HostCommands, 'filePrefix' | 'mountTable' | 'readCgroupFile'>;
  /** A process of the container, if it runs. By default, all processes of the machine are searched. */
  readonly pidOf?: (containerId: string) => number | undefined;
}

/** Finds the cgroup that has a container's freezer, with any cgroup driver and without the engine. */
export class ContainerCgroups {
  readonly #options: ContainerCgroupsOptions;
  /** The path follows from the container's ID, so it is the same in each run. */
  readonly #found = new Map<string, CgroupDirectory>();
  #mounts: readonly CgroupMount[] | undefined;

  constructor(options: ContainerCgroupsOptions) {
    this.#options = options;
  }

  /** The path is one that this process can open. It is undefined, or no longer exists, if the container does not run. */
  async of(containerId: string): Promise<CgroupDirectory | undefined> {
    const cgroup = this.#found.get(containerId) ?? (await this.#find(containerId));
    if (cgroup !== undefined) this.#found.set(containerId, cgroup);
    return cgroup;
  }

  /** The PIDs of the container's live processes. */
  async processesOf(containerId: string): Promise<readonly number[]> {
    const cgroup = await this.of(containerId);
    return cgroup === undefined ? [] : await processesBelow(cgroup.path);
  }

  retainOnly(containerIds: ReadonlySet<string>): void {
    for (const id of this.#found.keys()) if (!containerIds.has(id)) this.#found.delete(id);
  }

  async #find(containerId: string): Promise<CgroupDirectory | undefined> {
    const { commands, pidOf = anyProcessOf } = this.#options;
    const pid = await pidOf(containerId);
    // The process may have ended, and another may have its ID.
    const groups = pid === undefined ? '' : await commands.readCgroupFile(`/proc/${pid}/cgroup`).catch(() => '');
    if (!groups.includes(containerId)) return undefined;
    this.#mounts ??= cgroupMounts(await commands.readCgroupFile(commands.mountTable));
    const { path = '', version } = cgroupDirectory(this.#mounts, groups, 'freezer') ?? {};
    // A container with systemd or an engine of its own moves its processes into further cgroups below its own.
    const parts = path.split('/');
    const own = parts.findIndex((part) => part.includes(containerId));
    if (version === undefined || own < 0) throw new Error(`container ${containerId} has no freezer cgroup`);
    return { version, path: commands.filePrefix + parts.slice(0, own + 1).join('/') };
  }
}

async function processesBelow(path: string): Promise<readonly number[]> {
  const entries = (await readdir(path, { withFileTypes: true }).catch(undefinedIfGone)) ?? [];
  const own = (await readFile(join(path, 'cgroup.procs'), 'utf8').catch(undefinedIfGone)) ?? '';
  const pids = own.split('\n').filter(Boolean).map(Number);
  for (const entry of entries) if (entry.isDirectory()) pids.push(...(await processesBelow(join(path, entry.name))));
  return pids;
}

/** The processes of a threaded cgroup, which refuses the question, are listed in its parent. */
function undefinedIfGone(error: NodeJS.ErrnoException): undefined {
  if (!['ENOENT', 'ENODEV', 'ENOTSUP'].includes(error.code ?? '')) throw error;
}

async function anyProcessOf(containerId: string): Promise<number | undefined> {
  return (await containerProcesses()).find(({ containerIds }) => containerIds.includes(containerId))?.pid;
}
