import { mkdtempDisposable, readdir, readFile, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { writeFileAtomically } from '../src/atomic-file.ts';

test('a write that fails leaves the old content and no other file', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'berth-atomic-'));
  const path = join(directory.path, 'file');
  await writeFileAtomically(path, 'old', { durable: true });
  function* content() {
    yield Buffer.from('half');
    throw new Error('read error');
  }
  await expect(writeFileAtomically(path, content())).rejects.toThrow('read error');
  expect(await readFile(path, 'utf8')).toBe('old');
  expect((await stat(path)).mode & 0o777).toBe(0o600);
  expect(await readdir(directory.path)).toEqual(['file']);
});

test('concurrent writes all succeed, and leave the whole content of one', async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'berth-atomic-'));
  const path = join(directory.path, 'file');
  const contents = ['aaaa', 'bbb', 'cc', 'd'];
  await Promise.all(contents.map((content) => writeFileAtomically(path, content, { concurrent: true })));
  expect(contents).toContain(await readFile(path, 'utf8'));
});
