import { existsSync, globSync, mkdirSync, readdirSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { mkdtempDisposable, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { silentLog } from '../../src/logging/log.ts';
import { ConfigStore } from '../../src/pod-spec/config-store.ts';
import { KubeletPods } from '../../src/volume/kubelet-pods.ts';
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
    kubeletPods: new KubeletPods({ directories, kubeletDir: '/kubelet', config, log: silentLog }),
    mounter: {
      mount: (_: unknown, { name }: { name: string }) => name === 'failing' && Promise.reject(new Error('no')),
    },
    mounts: { unmountBelow: note('unmount'), isMounted: () => false },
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

test("a pod's kubelet directory links its mounted data volumes where Velero looks for them", async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'pod-files-'));
  const { config, files } = openFiles(root.path);
  const nfs = { server: 'nas', path: '/' };
  const specs = {
    own: { csi: { driver: 'folder.berth.dev', volumeHandle: 'moved', volumeAttributes: { node: 'n' } } },
    disk: { local: { path: '/mnt' } },
    share: { nfs },
    failing: { nfs },
    block: { local: { path: '/dev/sdb' }, volumeMode: 'Block' },
    driven: { csi: { driver: 'other', volumeHandle: 'v' } },
    host: { hostPath: { path: '/srv' } },
  } as const;
  const claims = Object.entries(specs).map(([name, spec]) => {
    const volumeName = `pv-${name}`;
    const claim = { metadata: { ...metadata, name }, spec: { volumeName } };
    config.put('PersistentVolumeClaim', { apiVersion: 'v1', kind: 'PersistentVolumeClaim', ...claim });
    config.put('PersistentVolume', {
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name: volumeName },
      spec,
    });
    return { name, persistentVolumeClaim: { claimName: name } };
  });
  const pod = aPod({ volumes: [...claims, secretVolume, { name: 'tmp', emptyDir: {} }, { name: 'inline', nfs }] });
  const pods = join(root.path, 'kubelet/pods');
  await files.prepare(aPod({}, { uid: 'plain' }));
  await expect(files.prepare(pod)).rejects.toThrow('failing');
  const links = globSync(`${pods}/u1/volumes/**`, { withFileTypes: true })
    .filter((entry) => entry.isSymbolicLink())
    .map(({ name, parentPath }) => join(parentPath, name));
  expect(Object.fromEntries(links.map((path) => [path.split('/volumes/')[1], readlinkSync(path)]))).toEqual({
    'berth.dev~local/pv-own/mount': '/memory/pods/u1/volumes/own',
    'kubernetes.io~empty-dir/tmp': '/disk/pods/u1/volumes/tmp',
    'kubernetes.io~local-volume/pv-disk': '/memory/pods/u1/volumes/disk',
    'kubernetes.io~nfs/inline': '/memory/pods/u1/volumes/inline',
    'kubernetes.io~nfs/pv-share': '/memory/pods/u1/volumes/share',
  });
  await files.unmount('u1');
  expect(readdirSync(pods)).toEqual(['plain']);
  await files.release('plain');
  expect(readdirSync(pods)).toEqual([]);
});

test('the release of a pod deletes no file in its kubelet directory', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'pod-files-'));
  const directories = ['kubernetes.io~csi/v/mount', 'kubernetes.io~nfs/v', 'berth.dev~local/v'].map((path) =>
    join(root.path, 'kubelet/pods/u1/volumes', path),
  );
  for (const path of directories) {
    mkdirSync(path, { recursive: true });
    writeFileSync(join(path, 'rows'), '');
  }
  await openFiles(root.path).files.release('u1');
  expect(directories.flatMap((path) => readdirSync(path))).toEqual(['rows', 'rows', 'rows']);
});

test('a pod starts and ends without its kubelet directory, and gets it when its volumes are next prepared', async () => {
  await using root = await mkdtempDisposable(join(tmpdir(), 'pod-files-'));
  const { files } = openFiles(root.path);
  writeFileSync(join(root.path, 'kubelet'), '');
  for (const uid of ['gone', 'there']) expect(await files.prepare(aPod({}, { uid }))).toBeUndefined();
  await files.release('gone');
  rmSync(join(root.path, 'kubelet'));
  await files.prepare(aPod({}, { uid: 'there' }));
  expect(readdirSync(join(root.path, 'kubelet/pods'))).toEqual(['there']);
});
