import { symlink } from 'node:fs/promises';
import type { HostPathRules } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { HostSources } from '../../src/backup/host-sources.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { podMounting, temporaryHost } from './host-fixture.ts';

/** /srv/shop has a file, a directory, and the link `data` to /mnt/disk. */
async function givenHost() {
  const host = await temporaryHost();
  for (const path of ['/srv/shop/orders.db', '/srv/shop/cache/a', '/mnt/disk/rows']) await host.write(path, 'x');
  await symlink('/mnt/disk', `${host.root}/srv/shop/data`);
  const sources = (rules: Partial<HostPathRules> = {}) =>
    new HostSources(host.ports, { written: [], excluded: [], targets: [], ...rules });
  return { ...host, sources };
}

test.each([
  ['/srv/shop/orders.db', 'file', '/srv/shop/orders.db'],
  ['/srv/shop/cache', 'directory', '/srv/shop/cache'],
  ['/srv/shop/data', 'directory', '/mnt/disk'],
  ['/srv/shop/data/rows', 'file', '/mnt/disk/rows'],
  ['/srv/relative/rows', 'file', '/mnt/disk/rows'],
])('%s is a %s at %s', async (path, kind, real) => {
  const { root, sources } = await givenHost();
  await symlink('../../srv/shop/data', `${root}/srv/relative`);
  const written = [path, '/srv/shop/cache'];
  expect(await sources({ written }).forCapture(path)).toMatchObject({ kind, real, omitted: [], skipped: [] });
});

test.each(['/srv/shop/lost/a', '/srv/shop/orders.db/a'])('%s is missing', async (path) => {
  await expect((await givenHost()).sources().forCapture(path)).rejects.toThrow('it is missing');
});

test('a pseudo file system and a device hold no data', async () => {
  const { ports, root, sources, state } = await givenHost();
  state.mounts = { '/': 'ext4', '/mnt': 'cgroup2' };
  expect((await sources().forCapture('/mnt/disk')).kind).toBe('no data');
  await symlink('/dev/null', `${root}/null`);
  const directories = new PodDirectories({ root: '', dataDir: '/agent', runtimeDir: '/agent' });
  expect((await new HostSources({ ...ports, directories }).forCapture(`${root}/null`)).kind).toBe('no data');
});

test.each([
  ['/agent', 'overlaps the volumes'],
  ['/agent/volumes/marker', 'overlaps the volumes'],
  ['/srv/root', 'overlaps the volumes'],
  ['/srv/../agent', 'expected a host path'],
  ['/srv/shop/data', 'in the backup target /mnt'],
  ['/srv/shop/cache/a', 'in the backup target /srv/shop/cache'],
  ['/srv/target/a', 'in the backup target /srv/target'],
  ['/srv/loop', 'leads through too many links'],
])('%s is neither captured nor restored', async (path, message) => {
  const { root, sources, write } = await givenHost();
  await write('/backups/a', '');
  for (const [name, target] of Object.entries({ root: '/', target: '/backups', loop: 'loop' }))
    await symlink(target, `${root}/srv/${name}`);
  const own = sources({ targets: ['/mnt', '/srv/shop/cache', '/srv/target'] });
  await expect(own.forCapture(path)).rejects.toThrow(message);
  await expect(own.forRestore(path)).rejects.toThrow(message);
});

test('a link is not followed if a workload or a running pod can write to its directory', async () => {
  const { root, sources, state } = await givenHost();
  const refusal = '/srv/shop/data is a symbolic link in a directory that a container can write to';
  await symlink('/srv', `${root}/alias`);
  for (const parent of ['/srv/shop', '/alias'])
    await expect(sources({ written: [parent] }).forCapture('/srv/shop/data')).rejects.toThrow(refusal);
  state.pods = [podMounting('/srv', true)];
  expect((await sources().forCapture('/srv/shop/data')).real).toBe('/mnt/disk');
  state.pods = [podMounting('/srv')];
  await expect(sources().forCapture('/srv/shop/data/rows')).rejects.toThrow('mount /mnt/disk/rows instead');
  await expect(sources().forRestore('/srv/shop/data/rows')).rejects.toThrow(refusal);
  expect(await sources().forRestore('/srv/shop/data')).toMatchObject({ kind: 'file', real: '/srv/shop/data' });
});

test('a link inside a volume is not followed', async () => {
  const { root, sources } = await givenHost();
  await symlink('/mnt/disk', `${root}/agent/volumes/link`);
  await expect(sources().forCapture('/agent/volumes/link')).rejects.toThrow('is a symbolic link');
});

test('an inner mount that leaves the directory through a link is omitted, unless it is excluded', async () => {
  const { root, sources } = await givenHost();
  await symlink('cache', `${root}/srv/shop/inside`);
  const written = ['/srv/shop', '/srv/shop/data', '/srv/shop/cache', '/srv/shop/inside', '/mnt/disk'];
  expect((await sources({ written }).forCapture('/srv/shop')).omitted).toEqual([
    { path: '/srv/shop/data', reason: expect.stringContaining('mount /mnt/disk instead') },
  ]);
  expect((await sources({ written, excluded: ['/srv/shop/data'] }).forCapture('/srv/shop')).omitted).toEqual([]);
});

test('an inner file system is omitted, unless it is excluded, a target or a pseudo file system', async () => {
  const { sources, state } = await givenHost();
  const inner = { a: 'ext4', 'a/b': 'ext4', 'cache/c': 'xfs', backups: 'nfs', proc: 'proc' };
  state.mounts = Object.fromEntries(Object.entries(inner).map(([name, type]) => [`/srv/shop/${name}`, type]));
  const rules = { excluded: ['/srv/shop/cache', '/srv/other', '/srv/shop'], targets: ['/srv/shop/backups'] };
  expect(await sources(rules).forCapture('/srv/shop')).toMatchObject({
    isMountPoint: false,
    skipped: ['backups', 'cache'],
    mountPoints: ['a', 'backups', 'cache/c', 'proc'],
    omitted: [{ path: '/srv/shop/a', reason: expect.stringContaining('a file system of its own') }],
  });
});

test('a mount point is captured without what restores have left in it', async () => {
  const { sources, state, write } = await givenHost();
  await write('/mnt/disk/.before-restore-0123abcd/rows', '');
  expect((await sources().forCapture('/mnt/disk')).skipped).toEqual([]);
  state.mounts = { '/mnt/disk': 'ext4' };
  const { skipped } = await sources({ targets: ['/mnt/disk/backups'] }).forCapture('/srv/shop/data');
  expect(skipped).toEqual(['.before-restore-0123abcd', 'backups']);
});

test('a path that may be missing holds no data only while it is missing', async () => {
  const { sources } = await givenHost();
  const kindOf = async (path: string) => (await sources().forCapture(path, { mayBeMissing: true })).kind;
  expect([await kindOf('/srv/shop/lost'), await kindOf('/srv/shop/cache')]).toEqual(['no data', 'directory']);
});

test('a linked inner mount is no omission if its target is captured too, but stays one beside other exclusions', async () => {
  const { root, sources } = await givenHost();
  await symlink('shop/data', `${root}/srv/alias`);
  const own = sources({ written: ['/srv/shop/data', '/srv/alias'], excluded: ['/srv/shop/cache'] });
  expect((await own.forCapture('/srv/shop')).omitted).toMatchObject([{ path: '/srv/shop/data' }]);
  expect((await own.forCapture('/srv/shop', { beside: ['/mnt'] })).omitted).toEqual([]);
});

test('a link in an omitted file system is not named again', async () => {
  const { root, sources, state } = await givenHost();
  state.mounts = { '/srv/shop/cache': 'ext4' };
  await symlink('/mnt/disk', `${root}/srv/shop/cache/out`);
  const { omitted } = await sources({ written: ['/srv/shop/cache/out'] }).forCapture('/srv/shop');
  expect(omitted).toMatchObject([{ path: '/srv/shop/cache' }]);
});

test("behind the owner's link, exclusions apply, and an omission names the link that leads out", async () => {
  const { root, sources } = await givenHost();
  await symlink('/srv/shop/cache', `${root}/mnt/disk/out`);
  const own = sources({ written: ['/srv/shop/data/out'], excluded: ['/srv/shop/data/logs'] });
  expect(await own.forCapture('/srv/shop/data')).toMatchObject({
    skipped: ['logs'],
    omitted: [{ path: '/srv/shop/data/out', reason: expect.stringMatching(/^\/mnt\/disk\/out is a symbolic link/) }],
  });
});

test('a restore does not replace a link that it reaches through another doubtful link', async () => {
  const { root, sources } = await givenHost();
  await symlink('/srv/shop/cache', `${root}/mnt/disk/out`);
  const own = sources({ written: ['/srv/shop', '/mnt'] });
  await expect(own.forRestore('/srv/shop/data/out')).rejects.toThrow('/srv/shop/data is a symbolic link');
});
