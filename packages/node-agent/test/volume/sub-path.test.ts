import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { OpenPath } from '../../src/volume/files/open-path.ts';
import { openSubPath } from '../../src/volume/files/sub-path.ts';

let directory: string;
let root: string;

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'berth-sub-path-'));
  root = join(directory, 'volume');
  mkdirSync(root);
  mkdirSync(join(directory, 'outside'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

async function opened(subPath: string): Promise<OpenPath> {
  await using volume = await OpenPath.trusted(root);
  return await openSubPath(volume, { root, subPath, create: 'directory' });
}

test('a missing subPath is created with the mode of its volume', async () => {
  const mode = statSync(root).mode;
  await using found = await opened('logs/web');
  expect((await found.stat()).mode).toBe(mode);
  expect(statSync(join(root, 'logs')).mode).toBe(mode);
});

test('an opened directory stays valid after it is replaced with a symlink', async () => {
  mkdirSync(join(root, 'data'));
  writeFileSync(join(root, 'data', 'file'), 'inside');
  await using found = await opened('data');
  renameSync(join(root, 'data'), join(root, 'moved'));
  symlinkSync(join(directory, 'outside'), join(root, 'data'));
  expect(readFileSync(`${found.pathForOtherProcess}/file`, 'utf8')).toBe('inside');
});

test.each([
  { what: 'relative', target: 'real' },
  { what: 'absolute', target: 'ROOT/real' },
  { what: 'a target with .. that stays in the volume', target: 'real/../real' },
])('a link inside of the volume is followed: $what', async ({ target }) => {
  mkdirSync(join(root, 'real'));
  symlinkSync(target.replace('ROOT', root), join(root, 'link'));
  await using found = await opened('link/made');
  expect((await found.stat()).ino).toBe(statSync(join(root, 'real', 'made')).ino);
});

test.each([
  { what: 'an absolute link', target: 'DIRECTORY/outside', path: 'link/made/here', why: 'leads out of the volume' },
  { what: 'a relative link', target: '../outside', path: 'link/made', why: 'leads out of the volume' },
  {
    what: 'a link to a sibling directory whose name starts with the volume name',
    target: 'DIRECTORY/volume2',
    path: 'link',
    why: 'leads out of the volume',
  },
  { what: 'a link to itself', target: 'link', path: 'link', why: 'has too many links' },
])('$what is rejected, and nothing is created outside', async ({ target, path, why }) => {
  symlinkSync(target.replace('DIRECTORY', directory), join(root, 'link'));
  await expect(opened(path)).rejects.toThrow(why);
  expect(existsSync(join(directory, 'outside', 'made'))).toBe(false);
});

test('a path through a file is rejected with the reason', async () => {
  writeFileSync(join(root, 'file'), '');
  await expect(opened('file/below')).rejects.toThrow('cannot be opened (ENOTDIR)');
});
