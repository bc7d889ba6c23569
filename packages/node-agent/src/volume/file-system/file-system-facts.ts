import { statfs } from 'node:fs/promises';
import type { VolumeFileSystem } from '@berth/api';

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
