// What a node keeps for its pods. Agents enforce it, and servers refuse what would not fit.

/** `DiskPressure` ends at 4 % of the space and of the inodes. */
export const diskReserveShare = 0.05;
/** A server warns below the smaller of these two, and rejects writes at half of it. */
const serverShare = 0.1;
const serverBytes = 2 * 2 ** 30;

const copyMarginShare = 0.1;
const copyMarginBytesMin = 256 * 2 ** 20;
const copyMarginBytesMax = 2 * 2 ** 30;

/** With less memory than this, no pod of a copy starts. */
export const copyMemoryBytesMin: number = 64 * 2 ** 20;

/** The free space that is left to the pods, and to a server on the same file system. */
export function reserveBytes({ totalBytes }: { readonly totalBytes: number }): number {
  return Math.ceil(Math.max(totalBytes * diskReserveShare, Math.min(totalBytes * serverShare, serverBytes)));
}

/** The available memory that copies of stacks leave to the other pods of a node with this much memory. */
export function copyMarginBytes(memoryBytes: number): number {
  return Math.ceil(Math.min(copyMarginBytesMax, Math.max(copyMarginBytesMin, memoryBytes * copyMarginShare)));
}
