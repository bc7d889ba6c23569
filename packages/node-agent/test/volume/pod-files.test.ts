import { existsSync } from 'node:fs';
import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { HostPodFiles, type HostPodFilesOptions } from '../../src/volume/pod-files.ts';
import { aPod } from '../support/fake-node.ts';

const metadata = { name: 'a', namespace: 'default' };
const secretVolume = { name: 'secret', secret: { secretName: 'a' } };
const configVolume = { name: 'config', configMap: { name: 'a' } };

/** Pod files in a directory. Calls to the kernel, the drivers and the token and certificate managers are recorded. */
function openFiles(root: string) {
  const config = new ConfigStore();
  config.put('Secret', { apiVersion: 'v1', kind: 'Secret', metadata, data: { key: btoa('secret') } });
  config.put('ConfigMap', { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { key: 'first' } });
  const directories = new PodDirectories({ root, dataDir: '/disk', runtimeDir: '/memory' });
  const done: string[] = [];
  const note = (what: string) => (about: string) => done.push(`${what} ${about}`);
  const forVolume = async () => new Map();
  const files = new HostPodFiles({
    directories,
    sources: { config },
    mounts: { unmountBelow: note('unmount') },
    imageVolumes: { removeUnused: async () => undefined },
    drivers: { release: note('release drivers') },
    tokens: { forVolume, forget: note('forget tokens') },
    certificates: { forVolume, forget: note('forget certificates') },
  } as unknown as HostPodFilesOptions);
  return { config, done, files };
}

test('a released pod leaves no files in memory or on disk, and other pods keep theirs', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'pod-files-'));
  const { done, files } = openFiles(root.path);
  for (const uid of ['gone', 'there']) await files.prepare(aPod({ volumes: [secretVolume, configVolume] }, { uid }));
  await files.release('gone');
  expect(await files.uids()).toEqual(['there']);
  expect(await readFile(join(root.path, 'memory/pods/there/volumes/secret/key'), 'utf8')).toBe('secret');
  expect(done).toEqual([
    'forget tokens gone',
    'forget certificates gone',
    'unmount /memory/pods/gone',
    'release drivers gone',
    'unmount /disk/pods/gone',
  ]);
});

test('a volume that was never created keeps its pod waiting, and does not block other volumes', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'pod-files-'));
  const { config, files } = openFiles(root.path);
  config.delete('Secret', 'default', 'a');
  await expect(files.prepare(aPod({ volumes: [secretVolume, configVolume] }))).rejects.toThrow('secret "a" not found');
  expect(existsSync(join(root.path, 'disk/pods/u1/volumes/config/key'))).toBe(true);
});

test('a volume whose object is deleted keeps its files, and the error is reported', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'pod-files-'));
  const { config, files } = openFiles(root.path);
  const pod = aPod({ volumes: [configVolume] });
  expect(await files.prepare(pod)).toBeUndefined();
  config.delete('ConfigMap', 'default', 'a');
  expect(await files.prepare(pod)).toMatchObject({ reason: 'FailedMount' });
  expect(await readFile(join(root.path, 'disk/pods/u1/volumes/config/key'), 'utf8')).toBe('first');
});
