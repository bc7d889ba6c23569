import { randomUUID } from 'node:crypto';
import { lstat } from 'node:fs/promises';
import { type ConversionTask, formatBytes, oldDataRemedy } from '@berth/api';
import { diskSpace } from '../../node/host-facts.ts';
import type { PreparedConversion } from './conversion-runner.ts';
import { requireEmptyDisk } from './empty-disk.ts';
import { fileSystemType } from './file-system-facts.ts';
import { describePlace, type FileSystemRecord, isAt, isOwn, type VolumePlace } from './file-system-record.ts';
import { type HostPlaces, loopSizeFor } from './host-places.ts';
import { hasReflinks } from './tree-commands.ts';
import { measureTree, neededBytesOf, type TreeSize } from './tree-copy.ts';

/** Both are slower than what `npm run bench:loop-file` measures, because the disks of rented servers often are. */
const comparedBytesPerSecond = 200 * 2 ** 20;
const filesPerSecond = 10_000;
const switchSeconds = 3;
/** The log and the metadata of a new XFS. */
const diskOverheadBytes = 2 ** 29;

/** Only these file systems keep the blocks of a preallocated file in place. */
const outerTypes = ['ext4', 'xfs'];

/** modprobe may be missing where the kernel has everything built in. */
const supportScript = `
for program in mkfs.xfs xfs_growfs; do
  command -v $program >/dev/null || { echo "$program is missing: install the package xfsprogs"; exit; }
done
modprobe -q xfs 2>/dev/null || true
grep -qw xfs /proc/filesystems || { echo 'the kernel does not support XFS'; exit; }
[ "$1" != LoopFile ] || losetup --find >/dev/null 2>&1 || echo 'the machine has no loop devices'`;

export interface NewTarget {
  readonly target: VolumePlace;
  /** What it takes from its disk, and what that has free. */
  readonly takenBytes: number;
  readonly freeBytes: number;
}

/** Rejects with the reason unless a loop file, or an empty disk, can get this much data. Changes nothing. */
export async function checkNewTarget(
  places: HostPlaces,
  { abandonedDisk }: FileSystemRecord,
  { disk, neededBytes }: { readonly disk: string | undefined; readonly neededBytes: number },
): Promise<NewTarget> {
  const { own, paths, scripts } = places;
  const lack = await scripts.run(supportScript, disk === undefined ? 'LoopFile' : 'Disk');
  if (lack !== '') throw new Error(lack);
  if (disk !== undefined) {
    const { signatures, sizeBytes } = await requireEmptyDisk(scripts, {
      device: disk,
      ownPath: own(disk),
      ownUuid: abandonedDisk,
    });
    const takenBytes = neededBytes + diskOverheadBytes;
    if (sizeBytes < takenBytes)
      throw new Error(`${disk} has ${formatBytes(sizeBytes)}, but the volumes need ${formatBytes(takenBytes)}`);
    return {
      target: { kind: 'Disk', device: disk, uuid: signatures[0]?.uuid ?? randomUUID() },
      takenBytes,
      freeBytes: sizeBytes,
    };
  }
  const type = await fileSystemType(own(paths.dataDir));
  if (!outerTypes.includes(type))
    throw new Error(`a loop file needs ext4 or XFS, but the file system of ${paths.dataDir} is ${type}`);
  if (await places.exists(paths.loopFile)) throw new Error(`${paths.loopFile} exists and is not in use: move it away`);
  const outer = await diskSpace(own(paths.dataDir));
  const takenBytes = loopSizeFor(outer, neededBytes, paths);
  return { target: { kind: 'LoopFile', uuid: randomUUID() }, takenBytes, freeBytes: outer.freeBytes };
}

/** Checks that the conversion is possible, and measures what it needs. */
export async function prepareConversion(
  places: HostPlaces,
  record: FileSystemRecord,
  { action, disk, nodeName }: Pick<ConversionTask, 'action' | 'disk'> & { readonly nodeName: string },
  signal: AbortSignal,
): Promise<PreparedConversion> {
  const { own, paths } = places;
  const { oldData } = record;
  const isNew = action === 'UseLoopFile' || action === 'UseDisk';
  if (!isNew && oldData === undefined) throw new Error('the node has no old data of a conversion');
  if (isNew && oldData !== undefined)
    throw new Error(
      `${describePlace(oldData.place, paths, 'other')} still has the old data of a conversion. ${oldDataRemedy(nodeName)}`,
    );
  const source = await presentPlace(places, record);
  if (action === 'UseLoopFile' && (await hasReflinks(own(paths.volumes))))
    throw new Error(`the volumes already have reflinks in ${describePlace(source, paths, 'current')}`);
  if (action !== 'RemoveOldData')
    await places.scripts.run(
      'command -v rsync >/dev/null || { echo "$1" >&2; exit 1; }',
      'rsync is missing: install the package rsync',
    );
  const size = action === 'RemoveOldData' ? { bytes: 0, files: 0, recentBytes: 0 } : await measureTree(places, signal);
  const neededBytes = neededBytesOf(size);
  const found: NewTarget =
    oldData === undefined
      ? await checkNewTarget(places, record, { disk, neededBytes })
      : { target: oldData.place, takenBytes: 0, freeBytes: 0 };
  const hasQuotas =
    isNew && /\bp(?:rj)?quota\b/.test(await places.scripts.run('findmnt -n -o OPTIONS -T "$1"', paths.volumes));
  const target = hasQuotas && isOwn(found.target) ? { ...found.target, hasQuotas } : found.target;
  const plan = {
    source: describePlace(source, paths, 'current'),
    target: describePlace(target, paths, 'other'),
    dataBytes: size.bytes,
    files: size.files,
    neededBytes: found.takenBytes,
    freeBytes: found.freeBytes,
    downtimeSeconds: action === 'RemoveOldData' ? 0 : downtimeSeconds(size),
    ...(oldData && { oldDataID: oldData.id }),
  };
  return { plan, source, target, neededBytes };
}

/** The last pass lists all files, and reads those that pods have changed. */
function downtimeSeconds({ files, recentBytes }: TreeSize): number {
  return Math.ceil(switchSeconds + files / filesPerSecond + recentBytes / comparedBytesPerSecond);
}

/** Rejects if the volumes are in a place that a conversion cannot take away and put back. */
async function presentPlace(places: HostPlaces, record: FileSystemRecord): Promise<VolumePlace> {
  const { oldDirectory, volumes } = places.paths;
  if ((await lstat(places.own(volumes))).isSymbolicLink())
    throw new Error(`${volumes} is a symbolic link: replace it with a bind mount in /etc/fstab`);
  const inner = await places.scripts.run('findmnt -n -l -o TARGET | grep -F "$(readlink -f "$1")/" || true', volumes);
  if (inner !== '') throw new Error(`${inner.split('\n')[0]} is a mount point among the volumes: unmount it`);
  const seen = await places.observe();
  if (isAt(record.current, seen, record) && isOwn(record.current)) return record.current;
  if (record.oldData !== undefined && !isAt(record.current, seen, record))
    throw new Error(`${volumes} is no longer ${describePlace(record.current, places.paths, 'current')}`);
  if (!seen.isMounted) {
    if (seen.hasOldDirectory) throw new Error(`${oldDirectory} exists and is not in use: move it away`);
    return { kind: 'Directory' };
  }
  const fstabLine = await places.boot.fstabLine();
  if (fstabLine === '')
    throw new Error(
      `${volumes} is mounted without a line in /etc/fstab, so Berth cannot change what the boot mounts: add that line`,
    );
  return { kind: 'Mount', fstabLine };
}
