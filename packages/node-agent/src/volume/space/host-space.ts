import { addAbortListener } from 'node:events';
import { dirname } from 'node:path';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { HostCommands } from '../../host/host-commands.ts';
import { type DiskSpace, diskSpace } from '../../node/host-facts.ts';
import type { PodDirectories } from '../pod-directories.ts';
import { VolumeSpace, type VolumeSpaceOptions } from './volume-space.ts';

/**
 * Prints KiB. Unlike `du`, it leaves out the blocks that XFS allocates beyond the end of a growing file. Files may
 * disappear meanwhile. A walk of more than ten minutes counts what it has seen.
 */
const sizeScript = String.raw`
timeout 600 nice find "$1/" -xdev -printf '%y %n %i %k %s\n' 2>/dev/null | awk '
  $1 == "d" || $2 == 1 || !seen[$3]++ { end = int($5 / 4096) * 4 + 4; sum += ($4 < end ? $4 : end) }
  END { printf "%.0f\n", sum }'`;

interface HostSpaceOptions extends Pick<VolumeSpaceOptions, 'log' | 'world'> {
  readonly commands: Pick<HostCommands, 'startOnHost'>;
  readonly directories: PodDirectories;
  readonly fileSystem?: { growableBytes(): Promise<number>; makeRoom(neededBytes: number): Promise<void> };
  /** The node's retained logs, which give way to everything else on their file system. */
  readonly logs?: {
    measure(path: string): Promise<DiskSpace>;
    bytesOn(path: string): Promise<number>;
    release(path: string, bytes: number): Promise<unknown>;
  };
}

/** The owner of the free space in this node's directory of volumes. An agent has one. */
export function hostSpace({ commands, directories, fileSystem, log, logs, world }: HostSpaceOptions): VolumeSpace {
  const own = directories.own(directories.persistent);
  // The directory is created with the first volume. Until then, its nearest parent is measured.
  let measured = own;
  return new VolumeSpace({
    path: directories.persistent,
    async measure() {
      for (let path = own; ; path = dirname(path)) {
        const found = await (logs?.measure(path) ?? diskSpace(path));
        if (found.totalBytes === 0 && path !== dirname(path)) continue;
        measured = path;
        const more = (await fileSystem?.growableBytes()) ?? 0;
        // A file system that grows also gets more inodes.
        return more === 0 ? found : { totalBytes: found.totalBytes + more, freeBytes: found.freeBytes + more };
      }
    },
    grow: async (neededBytes) => await fileSystem?.makeRoom(neededBytes),
    logs: logs && { bytes: () => logs.bytesOn(measured), release: (bytes) => logs.release(measured, bytes) },
    async sizeOf(path, signal) {
      const child = commands.startOnHost('sh', ['-c', sizeScript, 'sh', path]);
      const output = child.stdout as Readable;
      child.once('error', (error) => output.destroy(error));
      using _listener = signal && addAbortListener(signal, () => output.destroy());
      const kibibytes = Number.parseInt(await text(output), 10);
      if (Number.isNaN(kibibytes)) throw new Error(`the size of ${path} could not be measured with find and awk`);
      return kibibytes * 1024;
    },
    world,
    log,
  });
}
