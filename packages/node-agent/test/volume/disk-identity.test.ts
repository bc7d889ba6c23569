import { mkdir, symlink } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { isOnOtherDisk } from '../../src/backup/disk-identity.ts';
import { temporaryHost } from './host-fixture.ts';

/** Mount point, type, source, and the device's directory in sysfs. */
const mounts = [
  ['/', 'ext4', '/dev/sda1', 'sda/sda1'],
  ['/partition', 'ext4', '/dev/sda2', 'sda/sda2'],
  ['/second', 'ext4', '/dev/sdb', 'sdb'],
  ['/loop', 'xfs', '/dev/loop0', 'loop0'],
  ['/lvm', 'ext4', '/dev/dm-0', 'dm-0'],
  ['/btrfs', 'btrfs', '/dev/sda2', undefined],
  ['/memory', 'tmpfs', 'none', undefined],
  ['/nas', 'nfs4', 'nas:/backups', undefined],
  ['/lost', 'btrfs', '/dev/gone', undefined],
] as const;

test.each([
  ['/backups', '/data', false],
  ['/partition/backups', '/data', false],
  ['/backups', '/loop/data', false],
  ['/lvm/backups', '/data', false],
  ['/btrfs/backups', '/data', false],
  ['/memory/backups', '/data', false],
  ['/lost/backups', '/data', false],
  ['/second/backups', '/lost/data', false],
  ['/second/backups', '/loop/data', true],
  ['/nas/backups', '/lvm/data', true],
])('%s is on another disk than %s: %s', async (target, path, expected) => {
  const { root, write } = await temporaryHost();
  for (const name of ['sda/sda1', 'sda/sda2']) await write(`/devices/${name}/partition`, '1');
  await write('/devices/loop0/loop/backing_file', '/partition/volumes.img\n');
  for (const name of ['devices/sdb', 'devices/dm-0/slaves', 'dev/block', 'class/block'])
    await mkdir(`${root}/${name}`, { recursive: true });
  for (const link of ['devices/dm-0/slaves', 'class/block'])
    await symlink(`${root}/devices/sda/sda2`, `${root}/${link}/sda2`);
  for (const [index, [, , , block]] of mounts.entries())
    if (block !== undefined) await symlink(`${root}/devices/${block}`, `${root}/dev/block/8:${index}`);
  const table = mounts.map(([point, type, source], index) => ({
    point,
    type,
    source,
    device: `8:${index}`,
    options: '',
  }));
  const ports = { mounts: async () => table, realPath: async (given: string) => given, sysfs: root };
  expect(await isOnOtherDisk(ports, target, path)).toBe(expected);
});
