import { constants } from 'node:fs';
import { open, stat } from 'node:fs/promises';
import type { HostScripts } from './host-script.ts';

/** Both ends of a disk are read, and this many evenly spaced samples. Reading all of it could take hours. */
const sampleCount = 1_024;
const sampleBytes = 64 * 1_024;
const endBytes = 8 * 2 ** 20;

/** What the machine knows about a block device. */
export interface DiskFacts {
  readonly sizeBytes: number;
  readonly isReadOnly: boolean;
  /** Its partitions, and the devices that are built on it. */
  readonly children: readonly string[];
  /** It is mounted, or the kernel or a program has claimed it. */
  readonly isBusy: boolean;
  readonly signatures: readonly { readonly type: string; readonly uuid: string | null }[];
  /** Some of the bytes that were read are not zero. */
  readonly hasContent: boolean;
}

/** Why the disk may not be formatted. `ownUuid` is that of an incomplete copy that Berth has made. */
export function diskObstacle(facts: DiskFacts, ownUuid: string | undefined): string | undefined {
  const { children, hasContent, isBusy, isReadOnly, signatures } = facts;
  if (children.length > 0) return `it has the partitions or holders ${children.join(', ')}`;
  if (isBusy) return 'it is mounted or in use';
  if (isReadOnly) return 'it is read-only';
  const foreign = signatures.filter(({ uuid }) => uuid !== ownUuid);
  if (foreign.length > 0) return `it has a signature of ${[...new Set(foreign.map(({ type }) => type))].join(', ')}`;
  return hasContent && signatures.length === 0 ? 'it contains data' : undefined;
}

interface ListedDevice {
  readonly name: string;
  readonly size: number;
  readonly ro: boolean;
  readonly children?: readonly ListedDevice[];
}

/** Rejects unless the disk is empty. `ownPath` is the path at which this process reaches the device. */
export async function requireEmptyDisk(
  scripts: Pick<HostScripts, 'run'>,
  {
    device,
    ownPath,
    ownUuid,
  }: { readonly device: string; readonly ownPath: string; readonly ownUuid?: string | undefined },
): Promise<DiskFacts> {
  if (!device.startsWith('/dev/') || (await stat(ownPath).catch(() => undefined))?.isBlockDevice() !== true)
    throw new Error(`${device} is not a block device of this machine: "lsblk" lists them`);
  const listing = await scripts.run('lsblk --json --bytes --output NAME,SIZE,RO "$1"', device);
  const [listed] = (JSON.parse(listing) as { readonly blockdevices: readonly ListedDevice[] }).blockdevices;
  const found = await scripts.run('wipefs --no-act --json --output TYPE,UUID "$1"', device);
  const sizeBytes = Number(listed?.size ?? 0);
  const facts: DiskFacts = {
    sizeBytes,
    isReadOnly: listed?.ro === true,
    children: listed?.children?.map(({ name }) => name) ?? [],
    signatures: found === '' ? [] : (JSON.parse(found) as Pick<DiskFacts, 'signatures'>).signatures,
    ...(await readSamples(ownPath, sizeBytes)),
  };
  const obstacle = diskObstacle(facts, ownUuid);
  if (obstacle === undefined) return facts;
  throw new Error(
    `${device} is not formatted, because ${obstacle}. Name an empty disk. If you are sure that nobody needs what this one has, erase it yourself with "blkdiscard --force --zeroout ${device}"`,
  );
}

async function readSamples(path: string, sizeBytes: number): Promise<Pick<DiskFacts, 'hasContent' | 'isBusy'>> {
  // For a block device, O_EXCL fails if it is mounted in any namespace, is swap space, or belongs to another device.
  await using disk = await open(path, constants.O_RDONLY | constants.O_EXCL).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'EBUSY') throw error;
    return undefined;
  });
  if (disk === undefined) return { isBusy: true, hasContent: false };
  const ranges = [
    { at: 0, length: endBytes },
    { at: Math.max(0, sizeBytes - endBytes), length: endBytes },
    ...Array.from({ length: sampleCount }, (_, index) => ({
      at: Math.floor((sizeBytes / sampleCount) * index),
      length: sampleBytes,
    })),
  ];
  const [buffer, zeros] = [Buffer.alloc(endBytes), Buffer.alloc(endBytes)];
  for (const { at, length } of ranges) {
    const { bytesRead } = await disk.read(buffer, 0, length, at);
    if (buffer.compare(zeros, 0, bytesRead, 0, bytesRead) !== 0) return { isBusy: false, hasContent: true };
  }
  return { isBusy: false, hasContent: false };
}
