import type { ConversionAction } from '../../berth/v1/storage-conversion.ts';
import { isCount } from '../../berth/v1/task-report.ts';
import { isFields, isText } from '../../meta/json-annotation.ts';
import { formatBytes } from '../../quantity/byte-text.ts';
import type { Section } from '../../section/section.ts';
import { reserveBytes } from '../../volume/node-reserves.ts';

const kinds = ['Directory', 'Mount', 'LoopFile', 'Disk'] as const;

/** The file system that holds a node's volumes. */
export interface VolumeFileSystem {
  /** A `Directory` shares the file system of the agent's data. An administrator has set up a `Mount`, and Berth the others. */
  readonly kind: 'Directory' | 'Mount' | 'LoopFile' | 'Disk';
  /** Such as `ext4` or `xfs`. */
  readonly type: string;
  readonly hasReflinks: boolean;
  readonly totalBytes: number;
  readonly freeBytes: number;
  /** For a loop file: the free space of the disk that it is on. */
  readonly diskFreeBytes?: number;
  /** For a loop file: how much of that it may take. */
  readonly growableBytes?: number;
  /** Where a conversion has kept the old data. */
  readonly oldData?: string;
}

/** It has no entries. Agents report their file system in it. */
export const fileSystemSection: Section<never, VolumeFileSystem> = { name: 'volume-file-system' };

/** `short`: less than twice the reserve that the node keeps for its pods is left. `full`: less than the reserve. */
export function spaceState(facts: VolumeFileSystem | undefined): 'enough' | 'short' | 'full' {
  if (facts === undefined) return 'enough';
  const { growableBytes = 0 } = facts;
  const disk = { freeBytes: facts.freeBytes + growableBytes, totalBytes: facts.totalBytes + growableBytes };
  if (disk.freeBytes < reserveBytes(disk)) return 'full';
  return disk.freeBytes < 2 * reserveBytes(disk) ? 'short' : 'enough';
}

/** Services that are not healthy this long after a switch, and the old data that stays for them, are a problem. */
export const conversionStallMs = 300_000;

const actionFlags: Readonly<Record<ConversionAction, string>> = {
  UseLoopFile: '--loop-file',
  UseDisk: '--disk DEVICE',
  Return: '--return',
  RemoveOldData: '--remove-old-data',
};

/** The command for a remedy. By default, it is the one that gives a node's volumes reflinks. */
export function storageCommand(nodeName: string, action: ConversionAction = 'UseLoopFile'): string {
  return `berth node storage ${nodeName} ${actionFlags[action]}`;
}

/** The choices of a user whose old data stays. */
export function oldDataRemedy(nodeName: string): string {
  return `"${storageCommand(nodeName, 'Return')}" moves the volumes back, with everything that was written since. "${storageCommand(nodeName, 'RemoveOldData')}" keeps them where they are`;
}

/** Undefined unless the node's report is well-formed. */
export function volumeFileSystemOf(report: unknown): VolumeFileSystem | undefined {
  const fields = isFields(report) ? report : {};
  const { diskFreeBytes, freeBytes, growableBytes, hasReflinks, oldData, totalBytes, type } = fields;
  const kind = kinds.find((each) => each === fields['kind']);
  if (kind === undefined || !isText(type) || !isCount(totalBytes) || !isCount(freeBytes)) return undefined;
  return {
    ...{ kind, type: type.slice(0, 20), hasReflinks: hasReflinks === true, totalBytes, freeBytes },
    ...(isCount(diskFreeBytes) && isCount(growableBytes) && { diskFreeBytes, growableBytes }),
    ...(isText(oldData) && { oldData: oldData.slice(0, 500) }),
  };
}

/** `xfs in a loop file, with reflinks; 7.9 GiB free in it, and 60 GiB on its disk`. */
export function describeFileSystem({ diskFreeBytes, freeBytes, hasReflinks, kind, type }: VolumeFileSystem): string {
  const place = { Directory: '', Mount: '', LoopFile: ' in a loop file', Disk: ' on its own disk' }[kind];
  const outside = diskFreeBytes === undefined ? '' : ` in it, and ${formatBytes(diskFreeBytes)} on its disk`;
  return `${type}${place}, ${hasReflinks ? 'with' : 'without'} reflinks; ${formatBytes(freeBytes)} free${outside}`;
}
