import { reserveBytes } from '@berth/api';
import type { DiskSpace } from '../../node/host-facts.ts';

// XFS does not shrink, so every growth is permanent. These functions decide about all of them.

const gibibyte = 2 ** 30;
/** Sizes are multiples of this. XFS ignores a much smaller addition. */
const unitBytes = 64 * 2 ** 20;
const stepBytesMin = gibibyte;
/** A growth must be finished before the present writers have used the free space. */
const writeSeconds = 5;
/** No writer is faster than this, even into the page cache. */
const bytesPerMsMax = (4 * gibibyte) / 1_000;

export interface LoopSpace {
  readonly inner: DiskSpace;
  /** The file system that has the loop file. */
  readonly outer: DiskSpace;
}

export interface SpaceDemand {
  /** What a copy or a restore is about to write. */
  readonly neededBytes?: number;
  readonly bytesPerSecond?: number;
}

/** What the loop file leaves free for images, logs and a server: the reserve of that disk, and room for new images. */
export function outerReserveBytes(outer: DiskSpace): number {
  return reserveBytes(outer) + Math.ceil(Math.min(Math.max(outer.totalBytes / 10, 2 * gibibyte), 8 * gibibyte));
}

export function growableBytes(outer: DiskSpace): number {
  return Math.floor(Math.max(0, outer.freeBytes - outerReserveBytes(outer)) / unitBytes) * unitBytes;
}

/** By how much the loop file grows now. Beyond what is needed, it takes about half of the remaining space at most. */
export function growthBytes({ inner, outer }: LoopSpace, demand: SpaceDemand = {}): number {
  const { bytesPerSecond = 0, neededBytes = 0 } = demand;
  const growable = growableBytes(outer);
  const headroom = Math.max(
    Math.min(Math.max(outer.totalBytes / 10, 4 * gibibyte), 8 * gibibyte),
    (inner.totalBytes - inner.freeBytes) / 10,
    bytesPerSecond * writeSeconds,
  );
  const share = Math.max(0, inner.freeBytes + growable - neededBytes) / 2;
  const missing = neededBytes + Math.min(headroom, share) - inner.freeBytes;
  if (missing <= 0) return 0;
  const bytes = Math.ceil(Math.max(missing, stepBytesMin) / unitBytes) * unitBytes;
  // A smaller rest would be added too late for a fast writer.
  return growable - bytes < stepBytesMin ? growable : bytes;
}

/** The size of a new loop file for this much data. Undefined if the disk has no room for it. */
export function firstSizeBytes(outer: DiskSpace, neededBytes: number): number | undefined {
  if (growableBytes(outer) < neededBytes + stepBytesMin) return undefined;
  const size = growthBytes({ inner: { totalBytes: 0, freeBytes: 0 }, outer }, { neededBytes });
  // With the additional step, the file does not grow at the first write.
  return Math.min(growableBytes(outer), size + stepBytesMin);
}

/** Whether the loop file cannot grow, or the space inside and outside of it is almost used. */
export function isExhausted({ inner, outer }: LoopSpace): boolean {
  const growable = growableBytes(outer);
  return growable === 0 || inner.freeBytes + growable < (inner.totalBytes + growable) / 10;
}

/** The time until the next measurement. */
export function checkDelayMs({ inner, outer }: LoopSpace): number {
  if (growableBytes(outer) === 0) return 2_000;
  return Math.min(2_000, Math.max(100, Math.floor(inner.freeBytes / bytesPerMsMax)));
}
