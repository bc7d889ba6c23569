import { mkdir, mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { fileVariables } from '../../src/container/env-files.ts';
import { directAccess } from '../../src/volume/files/volume-operations.ts';
import type { MountTool } from '../../src/volume/mount-tool.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { volumePath } from '../../src/volume/pod-files.ts';
import { aPod } from '../support/fake-node.ts';

async function read(content: string, path = 'env', optional = false): Promise<readonly string[]> {
  const root = await mkdtemp(join(tmpdir(), 'env-files-'));
  onTestFinished(() => rm(root, { recursive: true }));
  const directories = new PodDirectories({ root, dataDir: '/disk', runtimeDir: '/memory' });
  const volume = { name: 'v', emptyDir: {} };
  const pod = aPod({ volumes: [volume] });
  const directory = directories.own(volumePath(directories, pod, volume));
  await mkdir(directory, { recursive: true });
  for (const file of ['env', '../outside']) await writeFile(join(directory, file), content);
  for (const [name, target] of Object.entries({ inside: 'env', up: '..', absolute: join(directory, '../outside') }))
    await symlink(target, join(directory, name));
  const env = [{ name: 'X', valueFrom: { fileKeyRef: { volumeName: 'v', key: 'A', path, optional } } }];
  return [
    ...(
      await fileVariables({ access: directAccess(), directories, mounts: {} as MountTool }, pod, { name: 'web', env })
    ).values(),
  ];
}

test.each([
  ["# A='no'\n\n  B='x'\r\n\tA='$B # \\' # comment\nA='second'", '$B # \\'],
  ["B='\nA=no\n'\nA='one\ntwo'", 'one\ntwo'],
  ["A=''", ''],
])('the file %j gives %j', async (content, value) => {
  expect(await read(content, 'inside')).toEqual([value]);
});

test.each(['A=secret', "A ='secret'", "A='secret", "A='secret'x"])('%s is invalid, and is not quoted', async (line) => {
  await expect(read(`\n${line}`)).rejects.toThrow(
    /^variable X: the file "env" of volume "v" is invalid at line 2: expected KEY='value'$/,
  );
});

test.each([
  ['env', 'has no key "A"'],
  ['none/env', 'does not exist'],
])('%s %s, which only an optional variable allows', async (path, message) => {
  await expect(read('', path)).rejects.toThrow(message);
  expect(await read('', path, true)).toEqual([]);
});

test('only a small regular file inside the volume is read', async () => {
  for (const path of ['up/outside', 'absolute'])
    await expect(read("A='x'", path, true)).rejects.toThrow('leads out of the volume');
  await expect(read('', '.')).rejects.toThrow('is not a regular file');
  await expect(read('#'.repeat(2 ** 20 + 1))).rejects.toThrow('the limit is');
});
