import { inspect, type RaftState } from '@berth/raft';
import { onSharedTick, type World } from '@berth/world';
import type { DataDirectory } from './data-directory.ts';

const checkEveryMs = 1_000;
/** Hysteresis: free space must exceed the reserve by this factor, or the disk-full state would flap. */
const recoverFactor = 1.25;
const reserveShare = 0.05;
const reserveMax = 1024 ** 3;
/** Below this amount of free space even deletions are rejected, because a failed write terminates the process. */
const minFreeBytes = 1024 ** 2;

/** Watches the free space of the data directory and reports when it crosses the reserve in either direction. */
export class DiskSpace {
  readonly #timer: Disposable;
  #low = false;
  #freeBytes = Number.POSITIVE_INFINITY;
  #checking = false;

  /** `reserveBytes` undefined: 5 % of the disk, at most 1 GiB. */
  constructor(
    world: World,
    { disk, path }: DataDirectory,
    reserveBytes: number | undefined,
    changed: (low: boolean) => void,
  ) {
    const check = async (): Promise<void> => {
      if (this.#checking) return;
      this.#checking = true;
      try {
        const { bavail, bsize, blocks } = await disk.statfs(path);
        this.#freeBytes = bavail * bsize;
        const reserve = reserveBytes ?? Math.min(reserveMax, blocks * bsize * reserveShare);
        const low = this.#freeBytes < reserve * (this.#low ? recoverFactor : 1);
        if (low !== this.#low) {
          this.#low = low;
          changed(low);
        }
      } finally {
        this.#checking = false;
      }
    };
    this.#timer = onSharedTick(world.timers, checkEveryMs, () => void check());
    void check();
  }

  get freeBytes(): number {
    return this.#freeBytes;
  }

  /** An entry is written twice: to the log and to the history. */
  hasSpaceFor(entryBytes: number): boolean {
    return this.#freeBytes > minFreeBytes + 2 * entryBytes;
  }

  close(): void {
    this.#timer[Symbol.dispose]();
  }
}

/** The members known to be low on disk space. A follower knows only about its own disk. */
export function membersWithLowDisk(state: RaftState): readonly number[] {
  const { diskLow, peers } = inspect(state);
  return [...(diskLow ? [state.options.id] : []), ...peers.filter((peer) => peer.diskLow).map(({ id }) => id)];
}
