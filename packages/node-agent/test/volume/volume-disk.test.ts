import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { directoryCreatedAnnotation, localVolumeDriver, type PersistentVolume } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import type { agentV1 } from '@berth/wire';
import { type World, withFailureRegistry } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { silentLog } from '../../src/logging/log.ts';
import { directAccess } from '../../src/volume/files/volume-operations.ts';
import { LocalVolumes } from '../../src/volume/local-volumes.ts';
import { PodDirectories } from '../../src/volume/pod-directories.ts';
import { updateRecord } from '../../src/volume/records/directory-records.ts';
import { recordForRole } from '../../src/volume/records/directory-rules.ts';
import { VolumeDisk } from '../../src/volume/volume-disk.ts';
import { failing, intercept } from '../support/file-faults.ts';

let dataDir: string;
let directory: string;
let world: FakeWorld;
let disk: VolumeDisk;
let volumes: LocalVolumes;
let removed: string[];
let events: string[];
let retries: number;

function startAgent(agentWorld: World = world, retentionMs?: number): void {
  const directories = new PodDirectories({ root: '', dataDir, runtimeDir: join(dataDir, 'run') });
  disk = new VolumeDisk(directories, world.timers);
  volumes = new LocalVolumes({
    directories,
    disk,
    access: directAccess(),
    quota: { limit: async () => undefined },
    world: agentWorld,
    retentionMs,
    onEarlyRemoval: (message) => events.push(message),
    log: { ...silentLog, warn: () => void retries++ },
    report: ({ gone, name }) => void (gone && removed.push(name)),
  });
}

beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'berth-volume-disk-'));
  directory = join(dataDir, 'volumes');
  mkdirSync(directory);
  world = new FakeWorld();
  removed = [];
  events = [];
  retries = 0;
  startAgent();
});
afterEach(() => {
  volumes[Symbol.dispose]();
  rmSync(dataDir, { recursive: true });
});

function volume(name: string, annotations = {}): PersistentVolume {
  const csi = { driver: localVolumeDriver, volumeHandle: name, volumeAttributes: { node: 'n1' } };
  const spec = { csi, claimRef: { namespace: 'shop', name: `data-${name}` } };
  return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name, uid: name, annotations }, spec };
}

function listed(name: string, more: Partial<agentV1.NodeVolume> = {}): agentV1.NodeVolume {
  const claim = { claimNamespace: 'shop', claimName: `data-${name}` };
  return { name, uid: name, folder: name, ...claim, made: true, removing: false, ...more };
}

const removalRequest = (name: string) => ({ name, uid: name, folder: name });

/** Leaves an empty mount point, and returns the function that mounts the disk again. */
function rebootWithoutDisk(): () => void {
  renameSync(directory, join(dataDir, 'disk'));
  mkdirSync(directory);
  startAgent();
  return () => renameSync(join(dataDir, 'disk'), directory);
}

test('while the disk is not mounted, no volume is created and the node says why', async () => {
  await volumes.open(volume('old'));
  const mount = rebootWithoutDisk();
  await expect(volumes.open(volume('new'))).rejects.toThrow('the disk of the volumes is probably not mounted');
  expect(readdirSync(directory)).toEqual([]);
  expect(await disk.problems()).toMatchObject({ VolumesUnavailable: { reason: 'DiskNotMounted' } });
  mount();
  await volumes.open(volume('new'));
  expect((await disk.problems()).VolumesUnavailable).toBeUndefined();
});

test.each([true, false])(
  'a removal waits for the disk, and happens then if it is still requested: %s',
  async (removing) => {
    await volumes.open(volume('old'));
    const mount = rebootWithoutDisk();
    startAgent(world, 0);
    const removal = volumes.remove(removalRequest('old'));
    await expect.poll(() => retries, { interval: 1 }).toBe(1);
    expect(removed).toEqual([]);
    disk.learn({ volumes: [listed('old', { removing })] });
    mount();
    await world.advance(10_000);
    await removal;
    expect([removed, existsSync(join(directory, 'old'))]).toEqual(removing ? [['old'], false] : [[], true]);
  },
);

test('creating the marker by hand accepts a new disk, on which lost volumes are reported', async () => {
  await volumes.open(volume('old'));
  rebootWithoutDisk();
  writeFileSync(join(directory, '.berth-volumes'), '');
  await volumes.open(volume('new'));
  disk.learn({ volumes: [listed('old'), listed('new'), listed('unused', { made: false })] });
  expect((await disk.problems()).VolumesUnavailable).toMatchObject({
    reason: 'DirectoryMissing',
    directories: ['old'],
    message: expect.stringContaining('lacks the directories old (claim shop/data-old). '),
  });
});

test('the volumes of an earlier version open as before, and their disk is marked', async () => {
  mkdirSync(join(directory, 'old'));
  await volumes.open(volume('old', { [directoryCreatedAnnotation]: 'x' }));
  rebootWithoutDisk();
  await expect(volumes.open(volume('new'))).rejects.toThrow('not mounted');
});

test('an unmarked, empty directory is not taken for the disk when the servers know volumes on it', async () => {
  mkdirSync(join(directory, 'lost+found'));
  disk.learn({ volumes: [listed('old')] });
  await expect(volumes.open(volume('new'))).rejects.toThrow('not mounted');
});

test('directories without a volume are reported with their claims, once the servers have listed the volumes', async () => {
  await volumes.open(volume('later'));
  mkdirSync(join(directory, 'earlier'));
  expect((await disk.problems()).OrphanedVolumes).toBeUndefined();
  disk.learn({ volumes: [listed('earlier'), listed('later')] });
  expect((await disk.problems()).OrphanedVolumes).toBeUndefined();
  startAgent();
  disk.learn({ volumes: [] });
  expect((await disk.problems()).OrphanedVolumes?.message).toContain(
    'earlier (claim shop/data-earlier), later (claim shop/data-later)',
  );
  expect((await disk.problems()).OrphanedVolumes?.message).toContain(
    'another claim with its name: run "berth volume list"',
  );
});

test('a directory that another volume has adopted is kept when its first volume is deleted', async () => {
  await volumes.open(volume('old'));
  disk.learn({ volumes: [listed('old', { removing: true }), listed('adopter', { folder: 'old' })] });
  await volumes.remove(removalRequest('old'));
  expect([removed, existsSync(join(directory, 'old'))]).toEqual([['old'], true]);
});

test('a deletion in a restored state keeps a directory that was adopted and used since', async () => {
  await volumes.open({ ...volume('old'), metadata: { name: 'adopter', uid: 'adopter' } });
  const directories = new PodDirectories({ root: '', dataDir, runtimeDir: dataDir });
  const role = { kind: 'valid', volume: 'old', generation: 0, isCopy: false } as const;
  await updateRecord(directories, 'old', (record) => recordForRole(record, role, 0));
  disk.learn({ volumes: [listed('old', { removing: true })] });
  await volumes.remove(removalRequest('old'));
  disk.learn({ volumes: [] });
  expect(removed).toEqual(['old']);
  expect((await disk.problems()).OrphanedVolumes?.message).toContain('old (claim shop/data-old)');
});

test('an expired directory that cannot be removed is reported, and does not keep the others', async () => {
  const agentWorld = withFailureRegistry(world);
  startAgent(agentWorld);
  const directories = new PodDirectories({ root: '', dataDir, runtimeDir: dataDir });
  for (const [replacedMs, name] of ['blocked', 'other'].entries()) {
    await volumes.open(volume(name));
    await updateRecord(directories, name, () => ({ state: 'abandoned', generation: 1, replacedMs }));
  }
  disk.learn({ volumes: [] });
  for (let days = 0; days < 4; days += 1) {
    using _fault = failing('rename', '/blocked');
    await world.advance(86_400_000);
    await volumes.removeExpired();
  }
  expect(await disk.list()).toEqual(['blocked']);
  expect(agentWorld.failures?.summary('warning')).toContain('cannot remove expired volume directories: EMFILE');
  await volumes.removeExpired();
  expect([await disk.list(), agentWorld.failures?.summary('warning')]).toEqual([[], undefined]);
});

test('an unresponsive disk is reported, and only one call waits for it', async () => {
  let calls = 0;
  using _dead = intercept('readdir', (path, real) => (path === directory ? new Promise(() => calls++) : real()));
  const first = disk.problems();
  await expect.poll(() => calls, { interval: 1 }).toBe(1);
  await world.advance(30_000);
  expect((await first).VolumesUnavailable?.message).toContain('its file system is not responding');
  await expect(volumes.open(volume('new'))).rejects.toThrow('is not responding');
  expect(calls).toBe(1);
});

test('replaced data is removed after a day, unless a volume names it again, and other orphans stay', async () => {
  const directories = new PodDirectories({ root: '', dataDir, runtimeDir: dataDir });
  const names = ['abandoned', 'named', 'replaced'];
  for (const name of names) {
    await volumes.open(volume(name));
    const role = { kind: 'former', volume: name, generation: 1, isReplaced: name !== 'abandoned' } as const;
    await updateRecord(directories, name, (record) => recordForRole(record, role, world.clock.wallMs()));
  }
  startAgent();
  await expect(volumes.open(volume('abandoned'))).rejects.toThrow('is older than the record of its directory');
  expect(await volumes.kept()).toEqual([]);
  disk.learn({ volumes: [listed('named')] });
  expect((await disk.problems()).OrphanedVolumes?.message).toContain(': abandoned (claim shop/data-abandoned). ');
  await world.advance(86_399_000);
  await volumes.removeExpired();
  expect(await disk.list()).toEqual(names);
  await world.advance(1_000);
  await volumes.removeExpired();
  expect(await disk.list()).toEqual(['abandoned', 'named']);
});

test('the data that an unfinished restore has replaced is no orphan', async () => {
  await volumes.open(volume('old'));
  disk.learn({ volumes: [] });
  const role = { kind: 'former', volume: 'old', generation: 1, isReplaced: false } as const;
  disk.learnRoles(new Map([['old', { ...role, isHeld: true }]]));
  expect((await disk.problems()).OrphanedVolumes).toBeUndefined();
  disk.learnRoles(new Map([['old', role]]));
  expect((await disk.problems()).OrphanedVolumes).toBeDefined();
});

test('on a full disk, a pod mounts a copy, which release 0.2.0 then also takes for used', async () => {
  for (const name of ['copy', '.copies']) mkdirSync(join(directory, name));
  writeFileSync(join(directory, '.copies/copy'), 'complete task true {}');
  using _full = intercept('rename', () => Promise.reject(Object.assign(new Error('full'), { code: 'ENOSPC' })));
  await volumes.open(volume('copy', { [directoryCreatedAnnotation]: 'x' }));
  expect(['.copies', '.records'].flatMap((name) => readdirSync(join(directory, name)))).toEqual([]);
});

const deleteVolume = (name: string) => volumes.remove({ name, uid: name, folder: name });

test('deleted data stays for the retention without a problem, and only an early removal is an event', async () => {
  startAgent(world, 3_000);
  disk.learn({ volumes: [] });
  for (const name of ['older', 'newer']) {
    await volumes.open(volume(name));
    await deleteVolume(name);
    await world.advance(1_000);
  }
  await volumes.removeExpired();
  expect([removed, await disk.list(), await disk.problems()]).toEqual([['older', 'newer'], ['newer', 'older'], {}]);
  await (await volumes.kept())[0]?.remove();
  await world.advance(2_000);
  await volumes.removeExpired();
  expect([await disk.list(), events]).toEqual([[], [expect.stringContaining('older (claim shop/data-older) early')]]);
});

test('nothing is kept of an ephemeral volume, on a full disk, or without a retention', async () => {
  await volumes.open(volume('ephemeral'), undefined, { isEphemeral: true });
  for (const name of ['full', 'off']) await volumes.open(volume(name));
  await deleteVolume('ephemeral');
  {
    const full = Object.assign(new Error('full'), { code: 'ENOSPC' });
    using _full = intercept('rename', (path, real) => (path.includes('.records') ? Promise.reject(full) : real()));
    await deleteVolume('full');
  }
  startAgent(world, 0);
  await deleteVolume('off');
  expect([await disk.list(), events, retries]).toEqual([[], [expect.stringContaining('full (claim')], 0]);
});

test('a directory that a volume names again is neither reclaimed nor erased', async () => {
  await volumes.open(volume('data'));
  await deleteVolume('data');
  expect(await volumes.erase('data')).toBe('it belongs to a volume');
  disk.learn({ volumes: [listed('other')] });
  const [kept = expect.unreachable()] = await volumes.kept();
  disk.learn({ volumes: [listed('other'), listed('data')] });
  await kept.remove();
  expect([await volumes.kept(), await volumes.erase('data')]).toEqual([[], 'it belongs to a volume']);
  disk.learn({ volumes: [] });
  expect(await volumes.erase('.records')).toBe('the node does not have it');
  expect([await volumes.erase('data'), await disk.list(), events]).toEqual([undefined, [], []]);
});

test.each([
  ['another volume names it', [listed('data', { uid: 'other' })], 'data', ['data'], 0],
  ['pods of another volume have used it', [], 'other', ['data'], 1],
  [
    'only deleted volumes name it',
    [listed('x'), listed('data'), listed('data', { uid: 'y', removing: true })],
    'data',
    [],
    0,
  ],
])('the deletion of a directory without a retention, if %s', async (_, known, uid, left, warnings) => {
  startAgent(world, 0);
  await volumes.open(volume('data'));
  disk.learn({ volumes: known });
  await volumes.remove({ name: uid, uid, folder: 'data' });
  expect([await disk.list(), retries]).toEqual([left, warnings]);
  disk.learn({ volumes: [] });
  expect(await volumes.kept()).toEqual([]);
});

test('the data of a copy is erased at once, without an event', async () => {
  disk.learn({ volumes: [] });
  await volumes.open(volume('copy'));
  await volumes.remove({ ...removalRequest('copy'), disposable: true });
  expect([removed, await disk.list(), events]).toEqual([['copy'], [], []]);
});
