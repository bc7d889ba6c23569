import type { Timers } from '@berth/world';
import { boundedCall } from '../concurrency/bounded-call.ts';
import type { DiskSpace } from './host-facts.ts';
import { type DiskFindings, diskFreeShareMin } from './node-watch.ts';

/** The condition ends only above this share, so that it does not flap. */
const diskFreeShareRecovered = 0.04;

export interface WatchedDisk {
  /** The path on the host. */
  readonly path: string;
  /** For messages: "container images". */
  readonly holds: string;
}

/** Watches the free space and inodes of every file system that pods depend on. */
export class DiskWatch {
  readonly #disks: readonly (WatchedDisk & { readonly measure: () => Promise<DiskSpace | undefined> })[];
  /** The shortages of the last check. */
  #short: readonly string[] = [];

  constructor(disks: readonly WatchedDisk[], measure: (path: string) => Promise<DiskSpace>, timers: Timers) {
    this.#disks = disks.map((disk) => ({ ...disk, measure: boundedCall(timers, () => measure(disk.path)) }));
  }

  /** Messages contain no figures, because every change of a condition is a write to the store. */
  async check(): Promise<DiskFindings> {
    const short: string[] = [];
    const unresponsive: string[] = [];
    for (const { holds, measure, path } of this.#disks) {
      const space = await measure();
      if (space === undefined) {
        unresponsive.push(path);
        continue;
      }
      const { freeBytes, freeInodes = 0, totalBytes, totalInodes = 0 } = space;
      for (const [what, free, total] of [
        ['space', freeBytes, totalBytes] as const,
        ['inodes', freeInodes, totalInodes] as const,
      ]) {
        const text = `${path} (${holds}) is running out of ${what}`;
        if (free < total * (this.#short.includes(text) ? diskFreeShareRecovered : diskFreeShareMin)) short.push(text);
      }
    }
    this.#short = short;
    const message = `${short.join('; ')}. Delete files there or enlarge the disk; until then no pods are scheduled to this node`;
    return { pressure: short.length === 0 ? undefined : { reason: 'HasDiskPressure', message }, unresponsive };
  }
}
