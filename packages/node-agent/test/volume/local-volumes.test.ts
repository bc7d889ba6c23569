import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { directoryCreatedAnnotation, localVolumeDriver, type PersistentVolume } from '@berth/api';
import type { agentV1 } from '@berth/wire';
import { realWorld } from '@berth/world';
import { pino } from 'pino';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { DirectoryQuota } from '../../src/volume/directory-quota.ts';
import { newVolumeMode } from '../../src/volume/files/open-directory.ts';
import { directAccess } from '../../src/volume/files/volume-operations.ts';
import { LocalVolumes } from '../../src/volume/local-volumes.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { VolumeDisk } from '../../src/volume/volume-disk.ts';
import { aPod } from '../support/fake-node.ts';

let dataDir: string;
let reports: agentV1.FolderReport[];
let limits: number[];
let volumes: LocalVolumes;
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'berth-folders-'));
  reports = [];
  limits = [];
  const directories = new PodDirectories({ root: '', dataDir, runtimeDir: join(dataDir, 'run') });
  volumes = new LocalVolumes({
    access: directAccess(),
    disk: new VolumeDisk(directories, realWorld.timers),
    quota: { limit: async (_path, bytes) => void limits.push(bytes) },
    directories,
    retentionMs: 0,
    world: realWorld,
    log: pino({ level: 'silent' }),
    report: (report) => reports.push(report),
  });
});
afterEach(() => {
  volumes[Symbol.dispose]();
  rmSync(dataDir, { recursive: true });
});

function volume(volumeHandle: string, annotations: Readonly<Record<string, string>> = {}): PersistentVolume {
  const csi = { driver: localVolumeDriver, volumeHandle, volumeAttributes: { node: 'n1' } };
  return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name: 'v', uid: 'u', annotations }, spec: { csi } };
}

test('a directory is created world-writable on first use, and reported to the servers', async () => {
  const { path } = await volumes.open(volume('pvc-1'));
  expect(path).toBe(join(dataDir, 'volumes/pvc-1'));
  expect(statSync(path).mode & 0o777).toBe(0o777);
  expect(reports).toEqual([{ name: 'v', uid: 'u', gone: false }]);
});

test('a new Docker volume is writable only for root, and an existing one keeps its mode', async () => {
  const pod = aPod({}, { annotations: { 'docker.berth.dev/behavior': 'true' } });
  const modeOf = async (handle: string, user: typeof pod, annotations: Readonly<Record<string, string>>) => {
    const claim = { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { annotations } };
    return statSync((await volumes.open(volume(handle), newVolumeMode(user, claim))).path).mode & 0o777;
  };
  const named = { 'berth.dev/volume-name': 'shop_data' };
  expect(await modeOf('new', pod, named)).toBe(0o755);
  expect(await modeOf('directory', pod, {})).toBe(0o777);
  expect([await modeOf('earlier', aPod(), named), await modeOf('earlier', pod, named)]).toEqual([0o777, 0o777]);
});

test('a missing directory that held data is not recreated', async () => {
  const made = { [directoryCreatedAnnotation]: '2026-01-01T00:00:00Z' };
  await expect(volumes.open(volume('pvc-1', made))).rejects.toThrow(/is missing: its data was in .*pvc-1\. Check/);
  expect(existsSync(join(dataDir, 'volumes'))).toBe(false);
});

test.each(['..', '../pods', 'a/b', ''])('a volume handle cannot escape the volumes directory: %j', async (handle) => {
  mkdirSync(join(dataDir, 'pods'));
  await expect(volumes.open(volume(handle))).rejects.toThrow(/is not a valid directory name/);
});

test('a requested removal deletes the directory and is reported, also when repeated', async () => {
  writeFileSync(join((await volumes.open(volume('pvc-1'))).path, 'data'), 'x');
  await volumes.open(volume('pvc-2'));
  for (let time = 0; time < 2; time += 1) await volumes.remove({ name: 'v', uid: 'u', folder: 'pvc-1' });
  expect(readdirSync(join(dataDir, 'volumes'))).toEqual(['.berth-volumes', '.records', 'pvc-2']);
  expect(reports.slice(-2)).toEqual([
    { name: 'v', uid: 'u', gone: true },
    { name: 'v', uid: 'u', gone: true },
  ]);
});

test('fsGroup is applied to everything in a volume, but not through symlinks', async () => {
  const root = join(dataDir, 'root');
  mkdirSync(join(root, 'inner'), { recursive: true });
  for (const path of ['outside', 'root/inner/file']) {
    writeFileSync(join(dataDir, path), '');
    chmodSync(join(dataDir, path), 0o600);
  }
  symlinkSync(join(dataDir, 'outside'), join(root, 'link'));
  const group = statSync(root).gid;
  const mode = (path: string) => (statSync(join(dataDir, path)).mode & 0o7777).toString(8);
  await directAccess().run('giveToGroup', root, { group, onlyIfRootDiffers: false });
  expect(['root', 'root/inner', 'root/inner/file', 'outside'].map(mode)).toEqual(['2775', '2775', '660', '600']);
  chmodSync(join(root, 'inner/file'), 0o600);
  await directAccess().run('giveToGroup', root, { group, onlyIfRootDiffers: true });
  expect(mode('root/inner/file')).toBe('600');
});

test('the size is enforced by a quota on the file system of the directory, after resolving symlinks', async () => {
  const lines = [
    '1 0 8:1 / / rw - ext4 /dev/a rw',
    `2 1 8:2 / ${dataDir}/volumes rw - ext4 /dev/hidden-by-the-next rw`,
    `3 2 8:3 / ${dataDir}/volumes rw - xfs /dev/b rw,attr2,prjquota`,
  ];
  const ran: string[] = [];
  const runOnHost = async (program: string, args: readonly string[]) => {
    if (program === 'readlink') return `${args[1]?.replace('/link/', '/volumes/')}\n`;
    ran.push([program, ...args].join(' ').replaceAll(/\b[12]\d{9}\b/g, 'PROJECT'));
    return '';
  };
  const quota = new DirectoryQuota({ readMountTable: async () => lines.join('\n'), runOnHost });
  const path = join(dataDir, 'link/pvc-1');
  expect(await quota.limit(path, 10 * 1024 ** 2)).toBeUndefined();
  expect(ran).toEqual([`chattr -p PROJECT +P ${path}`, `setquota -P PROJECT 0 10240 0 0 ${dataDir}/volumes`]);
  expect(await quota.limit(join(dataDir, 'volumes-elsewhere'), 1)).toMatch(
    /^the file system at \/ has no project quotas/,
  );
});

test('the quota of a directory in use grows with its volume', async () => {
  const sized = (storage: string) => ({ ...volume('pvc-1'), spec: { ...volume('pvc-1').spec, capacity: { storage } } });
  await volumes.open(sized('1Ki'));
  for (const size of ['1Ki', '2Ki', '2Ki']) await volumes.grow(sized(size));
  expect(limits).toEqual([1024, 2048]);
});
