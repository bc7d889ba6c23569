import { existsSync } from 'node:fs';
import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { ConfigStore } from '../src/container/config-store.ts';
import { MachinePodFiles, type MachinePodFilesOptions } from '../src/volume/pod-files.ts';
import { PodFolders } from '../src/volume/pod-folders.ts';
import { aPod } from './support/fake-node.ts';

const metadata = { name: 'a', namespace: 'default' };
const secretVolume = { name: 'secret', secret: { secretName: 'a' } };
const configVolume = { name: 'config', configMap: { name: 'a' } };

/** Files below a folder; what would be asked of the kernel, of drivers and of the books is noted. */
function openFiles(root: string) {
  const config = new ConfigStore();
  config.put('Secret', { apiVersion: 'v1', kind: 'Secret', metadata, data: { key: btoa('secret') } });
  config.put('ConfigMap', { apiVersion: 'v1', kind: 'ConfigMap', metadata, data: { key: 'first' } });
  const folders = new PodFolders({ root, dataDir: '/disk', runtimeDir: '/memory' });
  const done: string[] = [];
  const note = (what: string) => (about: string) => done.push(`${what} ${about}`);
  const forVolume = async () => new Map();
  const files = new MachinePodFiles({
    folders,
    sources: { config },
    mounts: { unmountBelow: note('unmount') },
    imageVolumes: { removeUnused: async () => undefined },
    drivers: { release: note('release drivers') },
    tokens: { forVolume, forget: note('forget tokens') },
    certificates: { forVolume, forget: note('forget certificates') },
  } as unknown as MachinePodFilesOptions);
  return { config, done, files };
}

test('nothing is left of a pod that is gone, in memory or on the disk, and all of its neighbour', async () => {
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

test('a volume that was never made keeps its pod waiting, and holds up no other', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'pod-files-'));
  const { config, files } = openFiles(root.path);
  config.delete('Secret', 'default', 'a');
  await expect(files.prepare(aPod({ volumes: [secretVolume, configVolume] }))).rejects.toThrow('secret "a" not found');
  expect(existsSync(join(root.path, 'disk/pods/u1/volumes/config/key'))).toBe(true);
});

test('a volume whose object goes keeps its files, and that is told', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'pod-files-'));
  const { config, files } = openFiles(root.path);
  const pod = aPod({ volumes: [configVolume] });
  expect(await files.prepare(pod)).toBeUndefined();
  config.delete('ConfigMap', 'default', 'a');
  expect(await files.prepare(pod)).toMatchObject({ reason: 'FailedMount' });
  expect(await readFile(join(root.path, 'disk/pods/u1/volumes/config/key'), 'utf8')).toBe('first');
});
