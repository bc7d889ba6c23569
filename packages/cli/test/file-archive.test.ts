import {
  chmod,
  mkdir,
  mkdtempDisposable,
  readdir,
  readFile,
  readlink,
  stat,
  symlink,
  writeFile,
} from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { packFiles, unpackFiles } from '../src/machine/file-archive.ts';

test('a directory is copied with its contents, executable bits, symlinks and empty entries', async () => {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'file-archive-'));
  const [from, to] = [join(temporary.path, 'from'), join(temporary.path, 'to')];
  await mkdir(join(from, 'deep/empty'), { recursive: true });
  // Owner-only permissions, which no common umask removes.
  const files = [
    ['deep/run', '#!/bin/sh', 0o700],
    ['key', 'x'.repeat(300_000), 0o400],
    ['nothing', '', 0o600],
  ] as const;
  for (const [name, text, mode] of files) {
    await writeFile(join(from, name), text);
    await chmod(join(from, name), mode);
  }
  await symlink('deep/run', join(from, 'link'));
  await unpackFiles(packFiles(from, 'copy'), 'copy', to);
  expect((await readdir(to, { recursive: true })).sort()).toEqual((await readdir(from, { recursive: true })).sort());
  for (const [name, text, mode] of files) {
    expect(await readFile(join(to, name), 'utf8')).toBe(text);
    expect((await stat(join(to, name))).mode & 0o777).toBe(mode);
  }
  expect(await readlink(join(to, 'link'))).toBe('deep/run');
});

test('nothing is written outside the target, by path or through an existing symlink', async () => {
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'file-archive-'));
  const at = (name: string): string => join(temporary.path, name);
  for (const directory of ['to', 'outside']) await mkdir(at(directory));
  await writeFile(at('file'), 'x');
  await symlink(at('outside'), at('to/link'));
  const copied = (name: string) => unpackFiles(packFiles(at('file'), name), 'copy', at('to'));
  await expect(copied('outside/file')).rejects.toThrow('is outside of copy');
  await expect(copied('copy/link/file')).rejects.toThrow('writes through the symlink');
  expect(await readdir(at('outside'))).toEqual([]);
});
