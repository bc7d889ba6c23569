// Requires: root

import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { VolumeWorker } from '../../src/volume/files/volume-worker.ts';

const files = 'mkdir -p other pvc-1/a/b pvc-1/mounted; echo kept >other/file; touch pvc-1/a/b/file';

test('the removal of a volume follows no link', async () => {
  await using scratch = await temporaryDirectory('volume-removal');
  using worker = new VolumeWorker({ world: realWorld });
  execFileSync('sh', ['-ec', `${files}; ln -s "$PWD/other" pvc-1/a/link`], { cwd: scratch.path });
  await worker.run('remove', join(scratch.path, 'pvc-1'));
  expect(existsSync(join(scratch.path, 'pvc-1'))).toBe(false);
  expect(readFileSync(join(scratch.path, 'other/file'), 'utf8')).toBe('kept\n');
});

test('the removal of a volume stops at a bind mount of the same file system', async () => {
  await using scratch = await temporaryDirectory('volume-removal');
  using worker = new VolumeWorker({ world: realWorld });
  execFileSync('sh', ['-ec', `${files}; mount --bind other pvc-1/mounted`], { cwd: scratch.path });
  using _mount = { [Symbol.dispose]: () => void execFileSync('umount', [join(scratch.path, 'pvc-1/mounted')]) };
  await expect(worker.run('remove', join(scratch.path, 'pvc-1'))).rejects.toThrow('a file system is mounted on it');
  expect(readFileSync(join(scratch.path, 'other/file'), 'utf8')).toBe('kept\n');
});
