import { stat } from 'node:fs/promises';
import { diskSpace } from '../../node/host-facts.ts';
import type { FileSystemPaths } from './file-system-record.ts';
import type { HostScripts } from './host-script.ts';
import { growthBytes, type LoopSpace, type SpaceDemand } from './loop-size.ts';

/**
 * Sets up the loop device of the mount point `$1`, and leaves its name in `$device`. A discard would return blocks of
 * the file to its disk. Direct I/O keeps data from being cached twice, and is not possible on disks with 4 KiB sectors.
 */
export const tuneScript: string = [
  'device=$(findmnt -n -o SOURCE -M "$1")',
  'echo 0 >"/sys/block/$(basename "$device")/queue/discard_max_bytes"',
  'losetup --direct-io=on "$device" || true',
].join('; ');

/** fallocate makes the new size durable before the file system uses it. Each command can be repeated. */
const extendScript = `
fallocate --offset "$3" --length "$4" "$2"
${tuneScript}
losetup --set-capacity "$device"
xfs_growfs -d "$1" >/dev/null`;

export interface LoopFileOptions {
  readonly scripts: Pick<HostScripts, 'run'>;
  readonly paths: FileSystemPaths;
  /** Maps a host path to the path at which this process reaches it. */
  own(path: string): string;
}

/** The loop file while it is mounted. One call at a time. */
export class LoopFile {
  readonly #options: LoopFileOptions;
  readonly #mountPoint: string;
  /** False at first and after a failure, when the file may be larger than its file system. */
  #isComplete = false;

  constructor(options: LoopFileOptions, mountPoint: string) {
    this.#options = options;
    this.#mountPoint = mountPoint;
  }

  async measure(): Promise<LoopSpace> {
    const { own, paths } = this.#options;
    const [inner, outer] = await Promise.all([diskSpace(own(this.#mountPoint)), diskSpace(own(paths.dataDir))]);
    if (inner.totalBytes === 0) throw new Error(`the free space of ${this.#mountPoint} cannot be measured`);
    return { inner, outer };
  }

  /** Allocates the holes of the file, and grows it if the demand requires that. Resolves with the new space. */
  async maintain(demandOf: (space: LoopSpace) => SpaceDemand = () => ({})): Promise<LoopSpace> {
    const { own, paths } = this.#options;
    const { blocks, size } = await stat(own(paths.loopFile));
    if (!this.#isComplete || blocks * 512 < size) await this.#extend(0, size);
    const space = await this.measure();
    const bytes = growthBytes(space, demandOf(space));
    if (bytes === 0) return space;
    await this.#extend(size, bytes);
    return await this.measure();
  }

  async #extend(offset: number, length: number): Promise<void> {
    const { paths, scripts } = this.#options;
    this.#isComplete = false;
    await scripts.run(extendScript, this.#mountPoint, paths.loopFile, String(offset), String(length));
    this.#isComplete = true;
  }
}
