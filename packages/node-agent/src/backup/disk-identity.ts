import { readdir, readFile, realpath, stat } from 'node:fs/promises';
import { basename, dirname } from 'node:path';
import { ignoring } from '../volume/files/open-path.ts';
import { type MountEntry, mountOf } from '../volume/mount-table.ts';

export interface DiskPorts {
  readonly mounts: () => Promise<readonly MountEntry[]>;
  /** Resolves the links in a path of the host. */
  readonly realPath: (path: string) => Promise<string>;
  readonly sysfs?: string;
}

/** What is in memory, or cannot be traced to a disk. It is never another disk. */
const nowhere = '';

/** Whether the files in `target` survive the loss of the disks that have `path`. False if that cannot be measured. */
export async function isOnOtherDisk(ports: DiskPorts, target: string, path: string): Promise<boolean> {
  const [copies, originals] = await Promise.all(
    [target, path].map((each) => disksOf(ports, each).catch(() => [nowhere])),
  );
  return (
    copies?.every((disk) => disk !== nowhere && !originals?.includes(disk) && !originals?.includes(nowhere)) === true
  );
}

/** The whole disks below a path, or the name of a file system that has none on this machine, such as NFS. */
async function disksOf(ports: DiskPorts, path: string): Promise<readonly string[]> {
  const mount = mountOf(await ports.mounts(), await ports.realPath(path));
  if (mount === undefined || mount.type === 'tmpfs' || mount.type === 'ramfs') return [nowhere];
  const { device, options, source, type } = mount;
  if (type === 'zfs') return [`zfs ${source.split('/')[0]}`];
  if (type === 'overlay') return await disksOf(ports, /upperdir=([^,]+)/.exec(options)?.[1] ?? '');
  const devices = `${ports.sysfs ?? '/sys'}/dev/block`;
  const block = await realpath(`${devices}/${device}`).catch(ignoring('ENOENT'));
  if (block !== undefined) return await disksBelow(ports, block);
  if (!source.startsWith('/dev/')) return [`${type} ${source}`];
  // btrfs reports a device number of its own.
  const name = basename(await ports.realPath(source));
  return await disksBelow(ports, await realpath(`${ports.sysfs ?? '/sys'}/class/block/${name}`));
}

/** Follows partitions, LVM, RAID, encryption and loop files. `block` is the directory of a device in sysfs. */
async function disksBelow(ports: DiskPorts, block: string): Promise<readonly string[]> {
  if (await stat(`${block}/partition`).catch(ignoring('ENOENT'))) return await disksBelow(ports, dirname(block));
  const file = await readFile(`${block}/loop/backing_file`, 'utf8').catch(ignoring('ENOENT'));
  if (file !== undefined) return await disksOf(ports, file.trimEnd());
  const parts = (await readdir(`${block}/slaves`).catch(ignoring('ENOENT'))) ?? [];
  const below = parts.map(async (name) => await disksBelow(ports, await realpath(`${block}/slaves/${name}`)));
  return parts.length === 0 ? [basename(block)] : (await Promise.all(below)).flat();
}
