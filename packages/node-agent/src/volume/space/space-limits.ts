import type { DiskSpace } from '../../node/host-facts.ts';

/** `DiskPressure` ends at 4 % of the space and of the inodes. */
const reserveShare = 0.05;
/** A server warns below the smaller of these two, and rejects writes at half of it. */
const serverShare = 0.1;
const serverBytes = 2 * 2 ** 30;

/** The free space that is left to the pods, and to a server on the same file system. */
export function reserveBytes({ totalBytes }: DiskSpace): number {
  return Math.ceil(Math.max(totalBytes * reserveShare, Math.min(totalBytes * serverShare, serverBytes)));
}

export function lacksInodes({ freeInodes = 0, totalInodes = 0 }: DiskSpace): boolean {
  return freeInodes < totalInodes * reserveShare;
}

/** The same files can take more blocks in another directory or file system. */
export function withMargin(bytes: number): number {
  return Math.ceil(bytes + bytes / 10) + 2 ** 20;
}
