import { diskReserveShare } from '@berth/api';
import type { DiskSpace } from '../../node/host-facts.ts';

export function lacksInodes({ freeInodes = 0, totalInodes = 0 }: DiskSpace): boolean {
  return freeInodes < totalInodes * diskReserveShare;
}

/** The same files can take more blocks in another directory or file system. */
export function withMargin(bytes: number): number {
  return Math.ceil(bytes + bytes / 10) + 2 ** 20;
}
