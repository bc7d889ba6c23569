import { reserveBytes } from '@berth/api';
import type { DiskSpace } from '../node/host-facts.ts';
import { lacksInodes } from '../volume/space/space-limits.ts';

/** The default of the disk space for the request log of a node. */
export const requestLogBytesDefault: number = 2 ** 30;
/** The log keeps this much also on a disk that lacks its reserve, because a full disk is a cause of outages. */
export const requestLogBytesMin: number = 16 * 2 ** 20;

/** The space that the log may take now. It gives back what the disk lacks of its reserve. */
export function logBudgetBytes(bytesMax: number, usedBytes: number, disk: DiskSpace): number {
  const spareBytes = lacksInodes(disk) ? 0 : usedBytes + disk.freeBytes - reserveBytes(disk);
  return Math.min(bytesMax, Math.max(requestLogBytesMin, spareBytes));
}
