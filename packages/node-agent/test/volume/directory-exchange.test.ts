import { mkdir, readdir, symlink } from 'node:fs/promises';
import { expect, test, vi } from 'vitest';
import { moveIn, moveOut } from '../../src/volume/files/directory-exchange.ts';
import { isEmptyAt, openHostDirectory } from '../../src/volume/files/host-directory.ts';
import { OpenPath } from '../../src/volume/files/open-path.ts';
import { temporaryHost } from './host-fixture.ts';

/** The directories `data`, `previous` and `staged` in /srv, with these empty files. */
async function givenDirectories(...names: string[]) {
  const host = await temporaryHost();
  for (const name of names) await host.write(`/srv/${name}`, '');
  const opened = new AsyncDisposableStack();
  const open = async (name: string) => {
    await mkdir(`${host.root}/srv/${name}`, { recursive: true });
    return opened.use(await OpenPath.trusted(`${host.root}/srv/${name}`));
  };
  const directories = { data: await open('data'), previous: await open('previous'), staged: await open('staged') };
  return { ...host, ...directories, [Symbol.asyncDispose]: () => opened.disposeAsync() };
}

test('only a kept entry and its parents stay in a directory', async () => {
  await using host = await givenDirectories('data/a/log', 'data/a/rows', 'data/b/log');
  await moveOut(host.data, host.previous, ['a/log']);
  expect(await host.files()).toEqual(['data/a/log=', 'previous/a/rows=', 'previous/b/log=']);
  expect(await readdir(`${host.root}/srv/data`)).toEqual(['a']);
});

test('a directory that has appeared meanwhile is set aside, and is not mixed with the restored one', async () => {
  await using host = await givenDirectories('staged/a/saved', 'data/a/new');
  await moveIn(host.staged, host.data, host.previous, []);
  expect(await host.files()).toEqual(['data/a/saved=', 'previous/a/new=']);
});

test('the parent of a kept entry is restored if it is missing', async () => {
  await using host = await givenDirectories('staged/a/saved');
  await moveIn(host.staged, host.data, host.previous, ['a/log']);
  expect(await host.files()).toEqual(['data/a/saved=']);
});

test.each(['uid', 'gid'] as const)('a directory gets its saved owner if only the %s differs', async (field) => {
  await using host = await givenDirectories();
  const saved = await host.staged.stat();
  saved[field] += 1;
  vi.spyOn(host.staged, 'stat').mockResolvedValue(saved);
  const chown = vi.spyOn(host.data, 'chown').mockResolvedValue();
  await moveIn(host.staged, host.data, host.previous, []);
  expect(chown).toHaveBeenCalledWith(saved.uid, saved.gid);
});

test('a file system that refuses changes of owners and modes is restored if it needs none', async () => {
  await using host = await givenDirectories('staged/rows');
  for (const method of ['chown', 'chmod'] as const) vi.spyOn(host.data, method).mockRejectedValue(new Error('EPERM'));
  await moveIn(host.staged, host.data, host.previous, []);
  expect(await host.files()).toEqual(['data/rows=']);
});

test('an empty file is an empty place, but leaves no room for a path below it', async () => {
  await using host = await givenDirectories('staged/a');
  expect([await isEmptyAt(host.staged, 'a'), await isEmptyAt(host.staged, 'a/disk')]).toEqual([true, false]);
});

test.each([
  ['/srv/link', '/srv/link has become a symbolic link'],
  ['/srv/file', 'expected a directory at /srv/file, found a file'],
])('%s is not opened as a directory', async (path, message) => {
  await using host = await givenDirectories('file');
  await symlink('data', `${host.root}/srv/link`);
  await expect(openHostDirectory(host.root, path, 'existing')).rejects.toThrow(message);
});
