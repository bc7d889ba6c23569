import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { VolumeTasks } from '../../src/backup/volume-tasks.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';

test('a restore whose directory is in place needs no backup, and keeps the later writes', async () => {
  await using scratch = await temporaryDirectory('restore');
  const directories = new PodDirectories({ root: '', dataDir: scratch.path, runtimeDir: '/run/test' });
  const path = directories.persistentVolume('restored');
  mkdirSync(join(path, 'later'), { recursive: true });
  const none = async () => undefined;
  const tasks = new VolumeTasks({
    restic: { world: {} },
    directories,
    disk: { require: none },
    runningPods: () => [],
    sync: none,
    applyQuota: none,
  } as never);
  const run = (kind: string, isNew: boolean) =>
    tasks.run({ kind, directory: 'restored', id: '1', isNew } as never, {} as never);
  for (const kind of ['stage', 'commit']) await run(kind, true);
  await expect(run('commit', false)).rejects.toThrow('not complete');
  expect(readdirSync(path)).toEqual(['later']);
});
