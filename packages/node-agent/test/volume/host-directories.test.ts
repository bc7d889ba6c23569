import { chmod, chown, mkdir, readdir, rm, stat, symlink } from 'node:fs/promises';
import type { HostRestore } from '@berth/api';
import { expect, test } from 'vitest';
import { HostDirectories } from '../../src/backup/host-directories.ts';
import { setAside, stagingName } from '../../src/volume/files/host-directory.ts';
import { OpenPath } from '../../src/volume/files/open-path.ts';
import { podMounting, temporaryHost } from './host-fixture.ts';

const { signal } = new AbortController();
const path = '/srv/data';
const restore: HostRestore = { id: 'first', copies: [{ path, snapshot: '0123abcd', bytes: 1 }] };
const withRules = (rules: object): HostRestore => ({
  ...restore,
  rules: { written: [], excluded: [], targets: [], ...rules },
});
const restored = ['data.before-restore/rows=present', 'data/rows=saved'];

/** /srv/data has the file `rows`, and its backup has the files `saved`. A name that ends in a slash is a directory. */
async function givenHost(saved: Readonly<Record<string, string>> = { rows: 'saved' }) {
  const fixture = await temporaryHost();
  const { ports, root, write } = fixture;
  await write(`${path}/rows`, 'present');
  /** The agent stops at the sync with this number. */
  const faults = { syncsLeft: Number.POSITIVE_INFINITY };
  const host = new HostDirectories({
    ...ports,
    space: { write: (_request, run) => run({ signal, check: async () => undefined }) },
    sync: async () => faults.syncsLeft-- === 0 && Promise.reject(new Error('stopped')),
  });
  const restoreUntrusted = async (_: string, target: string): Promise<void> => {
    await mkdir(`${root}${target}/files`, 0o750);
    for (const [name, text] of Object.entries(saved))
      await (name.endsWith('/')
        ? mkdir(`${root}${target}/files/${name}`, { recursive: true })
        : write(`${target}/files/${name}`, text));
  };
  const download = { repository: () => ({ restoreUntrusted }), signal, progress: () => undefined };
  const stage = (given = restore) => host.stage(given, download);
  const run = async (given = restore) => {
    await stage(given);
    return await host.commit(given, 'shop');
  };
  return { ...fixture, faults, host, run, stage };
}

const cases = {
  'a directory': [{ rows: 'saved' }, false, restored],
  'a directory in the place of a file': [{ rows: 'saved' }, true, ['data.before-restore=present', 'data/rows=saved']],
  'a file': [{ '.berth-file': 'saved' }, true, ['data.before-restore=present', 'data=saved']],
  'a file in the place of a directory': [{ '.berth-file': 'saved' }, false, [restored[0], 'data=saved']],
} as const;

test.each(Object.entries(cases).flatMap(([title, each]) => [0, 1].map((syncs) => [title, syncs, ...each] as const)))(
  'the switch to %s is finished after an interruption at sync %i',
  async (_title, syncsLeft, saved, isFile, expected) => {
    const { faults, files, host, root, run, stage, write } = await givenHost(saved);
    if (isFile) await rm(root + path, { recursive: true }).then(() => write(path, 'present'));
    await stage();
    faults.syncsLeft = syncsLeft;
    await expect(host.commit(restore, 'shop')).rejects.toThrow('stopped');
    expect(await run()).toEqual([{ path, previous: expect.stringMatching(/^\/srv\/data\.before-restore-\w{8}$/) }]);
    expect(await files()).toEqual(expected);
  },
);

test.each(['a directory', 'a file'] as const)(
  'the switch to %s is finished after an interruption between its two moves',
  async (title) => {
    const [saved, isFile, expected] = cases[title];
    const { faults, files, host, root, run, stage, write } = await givenHost(saved);
    if (isFile) await rm(root + path, { recursive: true }).then(() => write(path, 'present'));
    await stage();
    faults.syncsLeft = 0;
    await expect(host.commit(restore, 'shop')).rejects.toThrow('stopped');
    await mkdir(`${root}/srv/${stagingName(path)}/cleared`);
    // A waiting pod creates its mount point again.
    if (isFile) await write(path, '');
    await run();
    expect(await files()).toEqual(expect.arrayContaining([...expected]));
  },
);

test('the staged files from the time when a directory was a mount point leave with its other contents', async () => {
  const { root, run, write } = await givenHost();
  await write(`${path}/${stagingName(path)}/files/rows`, 'earlier');
  await run();
  expect(await readdir(root + path)).toEqual(['rows']);
});

test('a later claim of the restore changes nothing', async () => {
  const { files, run, write } = await givenHost();
  const first = await run();
  await write(`${path}/rows`, 'newer');
  expect([await run(), await files()]).toEqual([first, [restored[0], 'data/rows=newer']]);
});

test('a user who stands in the directory sees the restored files, and the previous ones keep their protection', async () => {
  const { root, run } = await givenHost();
  const owner = process.getuid?.() === 0 ? [12, 34] : [];
  await chmod(root + path, 0o710);
  await chown(root + path, owner[0] ?? -1, owner[1] ?? -1);
  const before = await stat(root + path);
  const [{ previous } = { previous: '' }] = await run();
  const [after, aside] = [await stat(root + path), await stat(root + previous)];
  expect([after.ino, after.mode & 0o777, after.uid]).toEqual([before.ino, 0o750, process.getuid?.()]);
  expect([aside.mode, aside.uid, aside.gid]).toEqual([before.mode, before.uid, before.gid]);
});

test('what a waiting pod creates during an interrupted switch is set aside too', async () => {
  const { faults, files, host, run, stage, write } = await givenHost();
  await stage();
  faults.syncsLeft = 0;
  await host.commit(restore, 'shop').catch(() => undefined);
  await write(`${path}/rows`, 'meanwhile');
  await run();
  expect(await files()).toEqual(['data.before-restore/rows-2=meanwhile', ...restored]);
});

test('the switch waits for the pods of the directory, and needs the files of its own restore', async () => {
  const { files, host, stage, state } = await givenHost();
  await stage({ ...restore, id: 'other' });
  await expect(host.commit(restore, 'shop')).rejects.toThrow('are not complete');
  await stage();
  state.pods = [podMounting(path)];
  await expect(host.commit(restore, 'shop')).rejects.toThrow('pod shop/db still mounts');
  state.pods = [podMounting('/srv/other')];
  await host.commit(restore, 'shop');
  expect(await files()).toEqual(restored);
});

test('a cancelled restore leaves only the directory, also if its parent is lost', async () => {
  const { files, host, root, stage } = await givenHost();
  await stage();
  await host.discard(restore);
  expect(await files()).toEqual(['data/rows=present']);
  await rm(`${root}/srv`, { recursive: true });
  await host.discard(restore);
  expect(await readdir(root)).toEqual(['agent']);
});

test.each([
  ['/srv', 'rows', 'data/rows=saved'],
  ['/srv/data/rows', 'rows', 'data/rows=saved'],
  ['/srv/data/rows', '.berth-file', 'data=saved'],
])('without %s, the restore of %s has no previous contents', async (lost, name, expected) => {
  const { files, root, run } = await givenHost({ [name]: 'saved' });
  await rm(root + lost, { recursive: true });
  expect([await run(), await files()]).toEqual([[{ path }], [expected]]);
});

test('a directory with the name of a saved file among others, or as a directory, stays a directory', async () => {
  for (const saved of [{ '.berth-file': 'a', b: 'b' }, { '.berth-file/a': 'a' }]) {
    const { files, run } = await givenHost(saved);
    await run();
    expect(await files(path)).toEqual(Object.entries(saved).map((each) => each.join('=')));
  }
});

test('a path stays as it is if it held no data, or holds none now', async () => {
  const [saved, present] = [await givenHost({ '.berth-no-data': '' }), await givenHost()];
  saved.state.mounts = { [path]: 'ext4' };
  present.state.mounts = { '/srv': 'sysfs' };
  for (const { files, run } of [saved, present])
    expect([await run(), await files()]).toEqual([[{ path }], ['data/rows=present']]);
});

test("the owner's link stays, and its target is restored", async () => {
  const { files, host, root, run, stage, state, write } = await givenHost();
  await write('/mnt/disk/rows', 'present');
  await rm(root + path, { recursive: true });
  await symlink('/mnt/disk', root + path);
  await stage();
  state.pods = [podMounting('/mnt/disk')];
  await expect(host.commit(restore, 'shop')).rejects.toThrow('still mounts');
  state.pods = [];
  await run();
  expect([await files(), await files('/mnt')]).toEqual([
    ['data->/mnt/disk'],
    ['disk.before-restore/rows=present', 'disk/rows=saved'],
  ]);
});

test('links that a pod can have made at the directory and at its staging directory are not followed', async () => {
  const { files, root, run, write } = await givenHost();
  await write('/other/rows', 'foreign');
  await rm(root + path, { recursive: true });
  for (const name of ['data', stagingName(path)]) await symlink('../other', `${root}/srv/${name}`);
  await run(withRules({ written: ['/srv'] }));
  expect([await files('/other'), await files(path)]).toEqual([['rows=foreign'], ['rows=saved']]);
});

test('a mount point is restored in place, and keeps the previous contents of each restore', async () => {
  const { files, run, state } = await givenHost();
  state.mounts = { [path]: 'ext4' };
  expect(await run()).toEqual([{ path, previous: expect.stringMatching(/^\/srv\/data\/\.before-restore-/) }]);
  await run({ ...restore, id: 'second' });
  expect(await files(path)).toEqual(['.before-restore/rows=present', '.before-restore/rows=saved', 'rows=saved']);
});

test('inner file systems, excluded mounts and targets stay, unless the backup has files for them', async () => {
  const saved = { 'a/rows': 'saved', 'a/disk/': '', 'a/log': '', 'was/saved': 'saved', file: 'saved' };
  const { files, run, state, write } = await givenHost(saved);
  for (const name of ['a/rows', 'a/disk/b', 'a/log', 'new/target/c', 'was/present', 'file'])
    await write(`${path}/${name}`, 'present');
  state.mounts = { [`${path}/a/disk`]: 'ext4' };
  const excluded = ['a/log', 'was', 'file', 'rows/below'].map((name) => `${path}/${name}`);
  await run(withRules({ excluded, targets: [`${path}/new/target`] }));
  expect(await files()).toEqual([
    ...['a/rows', 'file', 'rows', 'was/present'].map((name) => `data.before-restore/${name}=present`),
    ...['a/disk/b=present', 'a/log=present', 'a/rows=saved', 'file=saved'].map((line) => `data/${line}`),
    ...['data/new/target/c=present', 'data/was/saved=saved'],
  ]);
});

test.each([
  [{ 'disk/rows': 'saved' }, `${path}/disk`],
  [{ '.berth-file': 'saved' }, path],
])('%j is refused before anything changes while %s is a mount point', async (saved, point) => {
  const { files, stage, state } = await givenHost(saved);
  state.mounts = { [point]: 'ext4' };
  await expect(stage()).rejects.toThrow(`mounted on ${point}: unmount it first`);
  expect(await files()).toEqual(['data/rows=present']);
});

test('a directory is not restored in the place of a file that is a mount point', async () => {
  const { files, root, stage, state, write } = await givenHost();
  await rm(root + path, { recursive: true }).then(() => write(path, 'present'));
  state.mounts = { [path]: 'ext4' };
  await expect(stage()).rejects.toThrow(`mounted on ${path}: unmount it first`);
  expect(await files()).toEqual(['data=present']);
});

test('a lack of space is refused', async () => {
  const { stage } = await givenHost();
  const copies = [{ path, snapshot: '', bytes: 2 ** 52 }];
  await expect(stage({ ...restore, copies })).rejects.toThrow('free some space');
});

test('contents are never set aside over earlier ones', async () => {
  const { files, root, write } = await givenHost();
  await write('/srv/old/rows', 'earlier');
  await using parent = await OpenPath.trusted(`${root}/srv`);
  await setAside(parent, 'data', 'old');
  expect(await files()).toEqual(['old-2/rows=present', 'old/rows=earlier']);
});

test('each directory and snapshot of a restore is switched', async () => {
  const { files, run } = await givenHost();
  for (const change of [{}, { path: '/srv/other' }, { snapshot: '4567abcd' }])
    await run({ ...restore, copies: restore.copies.map((copy) => ({ ...copy, ...change })) });
  expect(await files()).toEqual([restored[0], 'data.before-restore/rows=saved', restored[1], 'other/rows=saved']);
});
