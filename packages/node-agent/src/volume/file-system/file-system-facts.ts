import { constants } from 'node:fs';
import { copyFile, open, statfs } from 'node:fs/promises';
import type { VolumeFileSystem } from '@berth/api/internal';

/** O_TMPFILE of Linux without O_DIRECTORY, whose value depends on the architecture. */
const unnamedFile = 0o20000000 | constants.O_DIRECTORY | constants.O_RDWR;

const ignoredBytes = 16 * 2 ** 20;

/** By the magic numbers of statfs(2). */
const typeNames: Readonly<Record<number, string>> = {
  61267: 'ext4',
  1481003842: 'xfs',
  2435016766: 'btrfs',
  801189825: 'zfs',
  4076150800: 'f2fs',
  26985: 'nfs',
  16914836: 'tmpfs',
  2035054128: 'overlay',
};

export async function fileSystemType(path: string): Promise<string> {
  return typeNames[(await statfs(path)).type] ?? 'unknown';
}

/** Clones an empty file without a name, so that nothing is left behind. */
export async function hasReflinks(directory: string): Promise<boolean> {
  try {
    await using from = await open(directory, unnamedFile);
    await using to = await open(directory, unnamedFile);
    await copyFile(`/proc/self/fd/${from.fd}`, `/proc/self/fd/${to.fd}`, constants.COPYFILE_FICLONE_FORCE);
    return true;
  } catch {
    return false;
  }
}

/** Keeps the last facts until a figure has changed by a share of its value, so that few changes are sent. */
export class SteadyFacts {
  readonly #share: number;
  value: VolumeFileSystem | undefined;

  constructor(share: number) {
    this.#share = share;
  }

  update(facts: VolumeFileSystem | undefined): VolumeFileSystem | undefined {
    const isClose = (before: unknown, after: unknown): boolean =>
      typeof before === 'number' && typeof after === 'number'
        ? Math.abs(after - before) <= Math.max(before * this.#share, ignoredBytes)
        : before === after;
    const names = Object.keys({ ...this.value, ...facts }) as (keyof VolumeFileSystem)[];
    if (!names.every((name) => isClose(this.value?.[name], facts?.[name]))) this.value = facts;
    return this.value;
  }
}
