import { access, readlink, writeFile } from 'node:fs/promises';
import type { HostCommands } from '../host/host-commands.ts';
import type { ProcessView } from '../pod-model/pod-ports.ts';

/** This file exists only with the unified hierarchy of cgroup v2. */
const unifiedMark = '/sys/fs/cgroup/cgroup.controllers';

/** Inspects and configures container processes through `/proc` and cgroups. */
export class ContainerProcesses implements ProcessView {
  readonly #commands: HostCommands;
  #isUnified: Promise<boolean> | undefined;

  constructor(commands: HostCommands) {
    this.#commands = commands;
  }

  async shareNetwork(pid: number, otherPid: number): Promise<boolean> {
    const networkOf = (process: number) => readlink(`/proc/${process}/ns/net`).catch(() => undefined);
    const [one, other] = await Promise.all([networkOf(pid), networkOf(otherPid)]);
    return one === undefined || other === undefined || one === other;
  }

  /** Sets `memory.oom.group`, for which Docker has no option. cgroup v1 does not support it. */
  async enableOomGroupKill(pid: number): Promise<void> {
    this.#isUnified ??= access(this.#commands.filePrefix + unifiedMark).then(
      () => true,
      () => false,
    );
    if (!(await this.#isUnified)) return;
    try {
      const group = /^0::(.*)$/m.exec(await this.#commands.readCgroupFile(`/proc/${pid}/cgroup`))?.[1];
      if (group === undefined) return;
      await writeFile(`${this.#commands.filePrefix}/sys/fs/cgroup${group}/memory.oom.group`, '1', { flag: 'r+' });
    } catch {
      // The process has exited, or the kernel has no memory controller.
    }
  }
}
