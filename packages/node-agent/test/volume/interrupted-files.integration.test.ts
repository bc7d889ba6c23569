import { mkdirSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { localVolumeDriver, type PersistentVolume } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import * as csiV1 from '@berth/wire/csi';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { silentLog } from '../../src/logging/log.ts';
import { readNodeRecord, writeNodeRecord } from '../../src/node-record.ts';
import { Checkpoint } from '../../src/session/checkpoint.ts';
import type { StorageDriver } from '../../src/volume/csi/driver-registry.ts';
import { DriverVolumes } from '../../src/volume/csi/driver-volumes.ts';
import { makeEmptyDir } from '../../src/volume/empty-dir.ts';
import { directAccess } from '../../src/volume/files/volume-operations.ts';
import { LocalVolumes } from '../../src/volume/local-volumes.ts';
import type { MountTool } from '../../src/volume/mount-tool.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { VolumeDisk } from '../../src/volume/volume-disk.ts';
import { failing, intercept, killedAt } from '../support/file-faults.ts';
import { driverMount } from '../support/storage-driver.ts';

const mounts = { isMounted: async () => false };

let directory: string;
let directories: PodDirectories;
let asked: string[];
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'berth-interrupted-'));
  directories = new PodDirectories({ root: '', dataDir: directory, runtimeDir: join(directory, 'run') });
  asked = [];
});
afterEach(() => rmSync(directory, { recursive: true }));

/** A file is emptied before it is written. */
function diskIsFull(): Disposable {
  return intercept('writeFile', async (path) => {
    writeFileSync(path, '');
    throw new Error('ENOSPC: no space left on device');
  });
}

function driverVolumes(): DriverVolumes {
  const answer =
    (what: string) => (_request: object, _metadata: object, _options: object, done: (error: null) => void) => {
      asked.push(what);
      done(null);
    };
  const node = {
    nodeStageVolume: answer('stage'),
    nodePublishVolume: answer('publish'),
    nodeUnpublishVolume: answer('unpublish'),
    nodeUnstageVolume: answer('unstage'),
  };
  const driver = { node, capabilities: new Set([csiV1.RPC_Type.STAGE_UNSTAGE_VOLUME]) } as unknown as StorageDriver;
  return new DriverVolumes({
    directories,
    mounts,
    drivers: { find: () => driver },
    kubeletDir: join(directory, 'kubelet'),
  });
}

test.each(['readdir', 'readFile'] as const)(
  'a CSI volume does not count as released while its mount record is unreadable: %s',
  async (call) => {
    const volumes = driverVolumes();
    await volumes.mount(driverMount('a'));
    using _fault = failing(call, directories.csiMountRecords('a'));
    await expect(volumes.release('a')).rejects.toThrow('EMFILE');
  },
);

test('a volume stays staged while it is not known whether another pod has it', async () => {
  const volumes = driverVolumes();
  for (const uid of ['a', 'b']) await volumes.mount(driverMount(uid));
  using _fault = failing('readFile', directories.csiMountRecords('b'));
  await volumes.release('a').catch(() => undefined);
  expect(asked).not.toContain('unstage');
});

test('an interrupted second mount attempt does not lose the record of the first', async () => {
  await driverVolumes().mount(driverMount('a'));
  {
    using _fault = diskIsFull();
    await expect(driverVolumes().mount(driverMount('a'))).rejects.toThrow('ENOSPC');
  }
  await driverVolumes().release('a');
  expect(asked).toEqual(['stage', 'publish', 'unpublish', 'unstage']);
});

const record = { nodeName: 'n1', clusterId: 'c', runtimeDir: '/none', engineSocket: '/none' };

test('an interrupted start does not lose the node record that cleanup needs', async () => {
  await writeNodeRecord(directory, record);
  using _fault = diskIsFull();
  await expect(writeNodeRecord(directory, record)).rejects.toThrow('ENOSPC');
  expect(await readNodeRecord(directory)).toEqual(record);
});

test('an unreadable node record is not mistaken for nothing to clean up', async () => {
  expect(await readNodeRecord(directory)).toBeUndefined();
  await writeNodeRecord(directory, record);
  using _fault = failing('readFile', directory);
  await expect(readNodeRecord(directory)).rejects.toThrow('EMFILE');
});

test('a damaged node record is reported with advice', async () => {
  writeFileSync(join(directory, 'node.json'), '');
  await expect(readNodeRecord(directory)).rejects.toThrow(/node\.json is damaged.*start the agent once/);
});

test('an emptyDir volume is world-writable even if an agent was killed while creating it', async () => {
  const place = { directories, mounts: {} as MountTool, path: directories.volumeOnDisk('a', 'data'), group: undefined };
  await killedAt('chmod', '', () => makeEmptyDir(place, {}));
  await makeEmptyDir(place, {});
  expect(statSync(place.path).mode & 0o777).toBe(0o777);
});

test('an emptyDir volume with a misspelled medium is not put on the disk instead', async () => {
  const place = { directories, mounts: {} as MountTool, path: directories.volumeOnDisk('a', 'data'), group: undefined };
  await expect(makeEmptyDir(place, { medium: 'memory' })).rejects.toThrow('unknown storage medium "memory"');
  expect(statSync(place.path, { throwIfNoEntry: false })).toBeUndefined();
});

test('the directory of a persistent volume is world-writable even if an agent was killed while creating it', async () => {
  const csi = { driver: localVolumeDriver, volumeHandle: 'v', volumeAttributes: { node: 'n1' } };
  const volume: PersistentVolume = {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: 'v' },
    spec: { csi },
  };
  const world = new FakeWorld();
  const quota = { limit: async () => undefined };
  const open = () =>
    new LocalVolumes({
      directories,
      quota,
      world,
      access: directAccess(),
      disk: new VolumeDisk(directories, world.timers),
      log: silentLog,
      report: () => undefined,
    }).open(volume);
  await killedAt('chmod', '/proc/self/fd', open);
  expect(statSync((await open()).path).mode & 0o777).toBe(0o777);
  expect(readdirSync(directories.persistent)).toEqual(['.berth-volumes', '.records', 'v']);
});

test('a checkpoint entry may be named like the temporary file of another', async () => {
  const checkpoint = new Checkpoint(directory);
  const keys = ['ConfigMap/default/settings.new', 'ConfigMap/default/settings'];
  for (const key of keys) checkpoint.put('config', key, Buffer.from(key));
  await checkpoint.idle();
  await checkpoint.retainOnly('config', new Set(keys));
  await checkpoint.idle();
  const entries = await checkpoint.load('config');
  expect(entries.map(({ key, bytes }) => [key, String(bytes)]).sort()).toEqual(keys.map((key) => [key, key]).sort());
});

test('a checkpoint entry that is being written is not mistaken for a leftover', async () => {
  const checkpoint = new Checkpoint(directory);
  const pods = join(directory, 'assigned/pods');
  mkdirSync(pods, { recursive: true });
  writeFileSync(join(pods, 'left.new'), '');
  const [written, goOn] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  using _slow = intercept('rename', async (_path, real) => {
    written.resolve();
    await goOn.promise;
    return await real();
  });
  checkpoint.put('pods', 'u1', Buffer.from('pod'));
  await written.promise;
  await checkpoint.retainOnly('pods', new Set(['u1']));
  await expect.poll(() => readdirSync(pods), { interval: 1 }).not.toContain('left.new');
  goOn.resolve();
  await checkpoint.idle();
  expect(readdirSync(pods)).toEqual(['u1']);
});
