import type { NFSVolumeSource } from '@berth/api';
import type { BindMount } from '../engine/container-spec.ts';
import { messageOf } from '../engine/engine-error.ts';
import type { HostCommands } from '../host/host-commands.ts';
import { parseMountTable } from './mount-table.ts';

/** Mounts file systems in the engine's mount namespace. */
export class MountTool {
  readonly #commands: HostCommands;

  constructor(commands: HostCommands) {
    this.#commands = commands;
  }

  async isMounted(path: string): Promise<boolean> {
    return (await this.#points()).includes(path);
  }

  /** Mount points at or below `path`, the deepest first. */
  async below(path: string): Promise<readonly string[]> {
    const inside = (await this.#points()).filter((point) => point === path || point.startsWith(`${path}/`));
    return inside.sort((a, b) => b.length - a.length);
  }

  /** `sizeBytes` undefined: the kernel's default, half of the machine's memory. */
  async mountMemory(path: string, sizeBytes: number | undefined): Promise<void> {
    const options = ['nosuid', 'nodev', ...(sizeBytes === undefined ? [] : [`size=${sizeBytes}`])].join(',');
    await this.#commands.runOnHost('mount', ['-n', '-t', 'tmpfs', '-o', options, 'tmpfs', path]);
  }

  /** Mounts an open file or directory at `path`. `source` names its descriptor below `/proc`. */
  async mountOpen(source: string, path: string, propagation: BindMount['propagation']): Promise<void> {
    const options = ['-n', '--no-canonicalize', '--rbind', `--make-${propagation}`];
    await this.#commands.runOnHost('mount', [...options, source, path]);
  }

  /** Mounts an NFS export at `path`, which must exist. */
  async mountNfs(source: NFSVolumeSource, path: string, options: readonly string[]): Promise<void> {
    const { path: directory, readOnly, server } = source;
    // Try only once: the pod's volumes are retried anyway, and the user should see the error.
    const all = ['retry=0', ...(readOnly === true ? ['ro'] : []), ...options].join(',');
    const from = `${server.includes(':') ? `[${server}]` : server}:${directory}`;
    try {
      await this.#commands.runOnHost('mount', ['-n', '-t', 'nfs', '-o', all, '--', from, path]);
    } catch (error) {
      const text = messageOf(error);
      throw /helper program|unknown filesystem type|wrong fs type/.test(text)
        ? new Error(`this node cannot mount ${from}: it needs mount.nfs (package nfs-common or nfs-utils)`, {
            cause: error,
          })
        : error;
    }
  }

  /**
   * Unmounts everything at or below `path`, or rejects. Afterwards, deleting files there cannot affect other volumes.
   */
  async unmountBelow(path: string): Promise<void> {
    const points = await this.below(path);
    if (points.length === 0) return;
    // Otherwise the unmount of a submount would propagate back to the source of a shared mount.
    for (const point of points.filter((outer) => points.some((inner) => inner.startsWith(`${outer}/`))))
      await this.#commands.runOnHost('mount', ['-n', '--no-canonicalize', '--make-private', point]);
    // With -c and -i, `umount` does not access the file system, whose server may be unreachable.
    await this.#commands.runOnHost('umount', ['-n', '-l', '-c', '-i', ...points]);
    const [left] = await this.below(path);
    if (left !== undefined) throw new Error(`${left} is still mounted`);
  }

  async #points(): Promise<readonly string[]> {
    return parseMountTable(await this.#commands.readMountTable()).map(({ point }) => point);
  }
}
