import { mkdir, readdir, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Pod } from '@berth/api';
import { temporaryDirectory } from '@berth/testing';
import { expect, onTestFinished, test } from 'vitest';
import { HostDirectories } from '../../src/backup/host-directories.ts';
import { setAside } from '../../src/volume/files/host-directory.ts';
import { OpenPath } from '../../src/volume/files/open-path.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';

const { signal } = new AbortController();
const path = '/srv/data';
const restore = { id: 'first', copies: [{ path, snapshot: '0123abcd', bytes: 1 }] };

/** A host in a temporary directory, on which /srv/data has the rows `present`. */
async function givenHost() {
  const temporary = await temporaryDirectory('host-directories');
  onTestFinished(async () => await temporary[Symbol.asyncDispose]());
  const root = temporary.path;
  const write = async (directory: string, text: string): Promise<void> => {
    await mkdir(root + directory, { recursive: true });
    await writeFile(join(root, directory, 'rows'), text);
  };
  await write('/agent/volumes', '');
  await write(path, 'present');
  const state = { pods: [] as Pod[], mounts: [] as string[], isStopping: false };
  const host = new HostDirectories({
    directories: new PodDirectories({ root, dataDir: '/agent', runtimeDir: '/agent' }),
    space: { write: (_request, run) => run({ signal, check: async () => undefined }) },
    runningPods: () => state.pods.map((pod) => ({ pod })),
    mountsBelow: async () => state.mounts,
    sync: async () => state.isStopping && Promise.reject(new Error('stopped')),
  });
  const repository = () => ({ restoreUntrusted: (_: string, target: string) => write(`${target}/files`, 'saved') });
  const stage = (given = restore) => host.stage(given, { repository, signal, progress: () => undefined });
  /** The rows of each entry of /srv, in the order of their names. */
  const contents = async () =>
    await Promise.all(
      (await readdir(`${root}/srv`))
        .toSorted()
        .map((name) => readFile(`${root}/srv/${name}/rows`, 'utf8').catch(() => name)),
    );
  return { contents, host, root, stage, state, write };
}

test('an interrupted switch is finished by the next attempt, and a later claim of the restore changes nothing', async () => {
  const { contents, host, stage, state, write } = await givenHost();
  await stage();
  state.isStopping = true;
  await expect(host.commit(restore, 'shop')).rejects.toThrow('stopped');
  state.isStopping = false;
  for (const rows of ['saved', 'newer']) {
    await stage();
    expect(await host.commit(restore, 'shop')).toEqual([
      { path, previous: expect.stringContaining('.before-restore-') },
    ]);
    expect(await contents()).toEqual([rows, 'present']);
    await write(path, 'newer');
  }
});

test('the switch waits for the pods of the directory, and needs the files of its own restore', async () => {
  const { contents, host, stage, state } = await givenHost();
  await stage({ ...restore, id: 'other' });
  await expect(host.commit(restore, 'shop')).rejects.toThrow('are not complete');
  await stage();
  const spec = {
    containers: [{ name: 'c', volumeMounts: [{ name: 'v', mountPath: '/v' }] }],
    volumes: [{ name: 'v', hostPath: { path } }],
  };
  state.pods.push({ apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'shop', name: 'db' }, spec });
  await expect(host.commit(restore, 'shop')).rejects.toThrow('pod shop/db still mounts');
  state.pods.pop();
  await host.commit(restore, 'shop');
  expect(await contents()).toEqual(['saved', 'present']);
});

test('a cancelled restore leaves only the directory', async () => {
  const { contents, host, stage } = await givenHost();
  await stage();
  await host.discard(restore);
  expect(await contents()).toEqual(['present']);
});

test.each(['/srv', '/srv/data/rows'])('without %s, there are no previous contents', async (lost) => {
  const { contents, host, root, stage } = await givenHost();
  await rm(root + lost, { recursive: true });
  await stage();
  expect([await host.commit(restore, 'shop'), await contents()]).toEqual([[{ path }], ['saved']]);
});

test('links at the directory and at its staging directory are not followed', async () => {
  const { host, root, stage, write } = await givenHost();
  await write('/other', 'foreign');
  await rm(root + path, { recursive: true });
  for (const name of ['data', '.berth-restore-data']) await symlink('../other', `${root}/srv/${name}`);
  await expect(host.requireReadable(path)).rejects.toThrow('/srv/data is a symbolic link');
  await stage();
  await host.commit(restore, 'shop');
  await host.requireReadable(path);
  expect([await readdir(`${root}/other`), await readFile(`${root}/other/rows`, 'utf8')]).toEqual([['rows'], 'foreign']);
});

test.each([
  ['/srv/lost', 'is missing'],
  ['/srv/data/rows', 'found a file'],
  ['/agent', 'apart from the volumes'],
  ['/agent/volumes/a', 'apart from the volumes'],
  ['/srv/../agent', 'expected a host directory'],
])('%s is not backed up', async (given, message) => {
  await expect((await givenHost()).host.requireReadable(given)).rejects.toThrow(message);
});

test('mount points and a lack of space are refused before anything changes', async () => {
  const { contents, host, stage, state } = await givenHost();
  state.mounts = [`${path}/disk`];
  await expect(host.requireReadable(path)).rejects.toThrow('contains the mount point /srv/data/disk');
  state.mounts = [path];
  await host.requireReadable(path);
  await expect(stage()).rejects.toThrow('unmount it first');
  state.mounts = [];
  await expect(stage({ ...restore, copies: [{ path, snapshot: '', bytes: 2 ** 52 }] })).rejects.toThrow(
    'free some space',
  );
  await stage();
  await host.commit(restore, 'shop');
  expect(await contents()).toEqual(['saved', 'present']);
});

test('contents are never set aside over earlier ones', async () => {
  const { contents, root, write } = await givenHost();
  await write('/srv/old', 'earlier');
  await using parent = await OpenPath.trusted(`${root}/srv`);
  await setAside(parent, 'data', 'old');
  expect(await contents()).toEqual(['earlier', 'present']);
});

test('each directory and snapshot of a restore is switched, also while unrelated pods run', async () => {
  const { contents, host, stage, state } = await givenHost();
  state.pods.push({ apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'shop' }, spec: { containers: [] } });
  for (const change of [{}, { path: '/srv/other' }, { snapshot: '4567abcd' }]) {
    const own = { ...restore, copies: restore.copies.map((copy) => ({ ...copy, ...change })) };
    await stage(own);
    await host.commit(own, 'shop');
  }
  expect((await contents()).toSorted()).toEqual(['present', 'saved', 'saved', 'saved']);
});

test('a restore can be cancelled although the parent of its directory is lost', async () => {
  const { host, root } = await givenHost();
  await rm(`${root}/srv`, { recursive: true });
  await expect(host.discard(restore)).resolves.toBeUndefined();
});
