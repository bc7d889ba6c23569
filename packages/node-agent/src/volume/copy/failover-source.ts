import type { CheckTask, ReleaseTask } from '@berth/api';
import { messageOf, type Timers } from '@berth/world';
import type { ContainerProcess } from '../../host/container-processes.ts';
import { listNames } from '../files/agent-files.ts';
import { OpenPath } from '../files/open-path.ts';
import { readRecord } from '../records/directory-records.ts';
import { standbyFault } from '../records/directory-rules.ts';
import type { VolumeDisk } from '../volume-disk.ts';
import { checkedPath, finishedCopy } from './copy-records.ts';
import { possibleWriters, type WriterPorts } from './volume-writers.ts';

/** The time that containers get to stop by themselves. Their data is given up, so they have nothing to save. */
const killDelayMs = 5_000;
const pollMs = 500;
/** Other errors, such as a lack of file descriptors, say nothing about the volume. */
const faultCodes = ['ENOENT', 'ENOTDIR', 'EIO'];

export interface FailoverSourceOptions extends WriterPorts {
  readonly disk: Pick<VolumeDisk, 'require'>;
  engineResponds(): boolean;
  /** The IDs of a pod's containers, as last seen in the engine. */
  containersOf(uid: string): readonly string[];
  evict(uid: string, message: string): void;
  processes(): Promise<readonly ContainerProcess[]>;
  kill(pid: number): void;
  readonly timers: Pick<Timers, 'sleep'>;
}

/** This node's part in a failover of its volumes while its agent is connected. */
export class FailoverSource {
  readonly #options: FailoverSourceOptions;

  constructor(options: FailoverSourceOptions) {
    this.#options = options;
  }

  /** `fault` says why pods cannot use the volume here. */
  async check(
    { asOfMs, directory, inventory }: CheckTask,
    signal?: AbortSignal,
  ): Promise<{ readonly fault?: string; readonly copies?: object }> {
    const { directories, disk, engineResponds } = this.#options;
    if (inventory !== undefined) return { copies: await this.#copies(inventory, signal) };
    const path = checkedPath(directories, directory);
    if (!engineResponds()) return { fault: 'the container engine is not responding' };
    const fault = await disk.require().then(() => undefined, messageOf);
    if (fault !== undefined) return { fault };
    try {
      await using _present = await OpenPath.trusted(directories.own(path));
      await listNames(directories.own(path));
      const copyFault =
        asOfMs === undefined ? undefined : standbyFault(await readRecord(directories, directory), asOfMs);
      return copyFault === undefined ? {} : { fault: copyFault };
    } catch (error) {
      const { code = '' } = error as NodeJS.ErrnoException;
      if (!faultCodes.includes(code)) throw error;
      return { fault: `the directory ${path} cannot be read: ${code}` };
    }
  }

  /** Waits for the disk until the task is withdrawn: any answer allows the removal of the copies that it omits. */
  async #copies(names: readonly string[], signal: AbortSignal | undefined): Promise<object> {
    const { directories, disk, timers } = this.#options;
    for (;;) {
      try {
        await disk.require();
        const copies: Record<string, unknown> = {};
        for (const name of await listNames(directories.own(directories.persistent)))
          if (names.includes(name)) copies[name] = await finishedCopy(directories, name);
        return copies;
      } catch {
        await timers.sleep(pollMs, signal);
      }
    }
  }

  /**
   * Resolves when no container uses the volume, and waits for that until the task is withdrawn. It asks the kernel,
   * because containers can outlive the engine.
   */
  async release({ claim, directory }: ReleaseTask, signal: AbortSignal): Promise<void> {
    const { containersOf, evict, kill, processes, timers } = this.#options;
    const containerIds = new Set<string>();
    const isReleased = async (waitedMs: number): Promise<boolean> => {
      for (const uid of await possibleWriters(this.#options, { claim, directory })) {
        evict(uid, `Claim ${claim} fails over to its standby copy.`);
        for (const id of containersOf(uid)) containerIds.add(id);
      }
      const all = await processes();
      const own = all.filter((each) => each.containerIds.some((id) => containerIds.has(id)));
      if (waitedMs >= killDelayMs) for (const { pid } of own) kill(pid);
      // A container that the agent has not seen is not killed, but prevents the confirmation.
      return own.length === 0 && !all.some(({ mountTable }) => mountsVolume(mountTable, directory));
    };
    // A failed task would not be repeated, and the volume is already locked.
    for (let waitedMs = 0; !(await isReleased(waitedMs).catch(() => false)); waitedMs += pollMs)
      await timers.sleep(pollMs, signal);
  }
}

/** A container that sees the host's files also sees the agent's mounts below `pods`, which do not count. */
function mountsVolume(mountTable: string, directory: string): boolean {
  return mountTable.split('\n').some((line) => {
    const [, , , root = '', point = ''] = line.split(' ');
    return root.split('/').includes(directory) && !point.includes('/pods/');
  });
}
