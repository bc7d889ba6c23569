import { expect, test } from 'vitest';
import { type DiskFacts, diskObstacle } from '../../../src/volume/file-system/empty-disk.ts';
import { SteadyFacts } from '../../../src/volume/file-system/file-system-facts.ts';
import {
  isAt,
  mayErase,
  type Observation,
  type VolumePlace,
} from '../../../src/volume/file-system/file-system-record.ts';
import { mountsOfDirectory } from '../../../src/volume/file-system/node-file-system.ts';
import { xfsOptions } from '../../../src/volume/file-system/xfs-options.ts';

const empty: DiskFacts = {
  sizeBytes: 2 ** 34,
  isReadOnly: false,
  children: [],
  isBusy: false,
  signatures: [],
  hasContent: false,
};
const own = { signatures: [{ type: 'xfs', uuid: 'own' }], hasContent: true };

test.each<[Partial<DiskFacts>, string | undefined]>([
  [{}, undefined],
  [own, undefined],
  [{ children: ['sdb1'] }, 'it has the partitions or holders sdb1'],
  [{ ...own, isBusy: true }, 'it is mounted or in use'],
  [{ isReadOnly: true }, 'it is read-only'],
  [{ signatures: [{ type: 'xfs', uuid: 'other' }] }, 'it has a signature of xfs'],
  [{ signatures: [...own.signatures, { type: 'gpt', uuid: null }] }, 'it has a signature of gpt'],
  [{ hasContent: true }, 'it contains data'],
])('a disk with %j has the obstacle %s', (facts, obstacle) => {
  expect(diskObstacle({ ...empty, ...facts }, 'own')).toBe(obstacle);
});

test("a signature without a UUID is never taken for Berth's own", () => {
  expect(diskObstacle({ ...empty, signatures: [{ type: 'dos', uuid: null }] }, undefined)).toBe(
    'it has a signature of dos',
  );
});

const places = {
  directory: { kind: 'Directory' },
  mount: { kind: 'Mount', fstabLine: '' },
  loop: { kind: 'LoopFile', uuid: 'loop' },
  disk: { kind: 'Disk', uuid: 'disk', device: '/dev/sdb' },
} as const satisfies Record<string, VolumePlace>;
const seen = (fields: Partial<Observation>): Observation => ({
  isMounted: true,
  hasMarker: true,
  hasOldDirectory: false,
  ...fields,
});

test.each<[Partial<Observation>, readonly string[]]>([
  [{ isMounted: false }, ['directory']],
  [{ isMounted: false, hasOldDirectory: true }, []],
  [{ isMounted: false, hasMarker: false }, []],
  [{}, ['mount']],
  [{ uuid: 'other' }, ['mount']],
  [{ uuid: 'loop' }, ['loop']],
  [{ uuid: 'disk' }, ['disk']],
  [{ uuid: 'disk', hasMarker: false }, []],
])('%j at volumes is %j', (fields, names) => {
  const records = [
    { current: places.loop, conversion: { id: 'a', target: places.disk, step: 'copying' } },
    { current: places.disk, oldData: { id: 'a', place: places.loop, sinceMs: 0 } },
  ] as const;
  for (const record of records)
    expect(Object.entries(places).flatMap(([name, place]) => (isAt(place, seen(fields), record) ? name : []))).toEqual(
      names,
    );
});

test('a place is erased only while the volumes are mounted from another, and no switch is open', () => {
  const { disk, loop } = places;
  const conversion = { id: 'a', target: loop, step: 'copying' } as const;
  const record = { current: disk, conversion };
  expect(mayErase(loop, seen({ uuid: 'disk' }), record)).toBe(true);
  expect(mayErase(disk, seen({ uuid: 'disk' }), record)).toBe(false);
  expect(mayErase(loop, seen({ isMounted: false, hasMarker: false }), record)).toBe(false);
  expect(mayErase(loop, seen({ uuid: 'disk' }), { ...record, conversion: { ...conversion, step: 'switching' } })).toBe(
    false,
  );
});

test('mkfs.xfs gets only the options that it knows, and none that Linux 5.10 cannot mount', () => {
  const older = '[-m crc=0|1,finobt=0|1,uuid=xxx,rmapbt=0|1,reflink=0|1, inobtcount=0|1,bigtime=0|1]';
  const newer = `${older} metadir=0|1 nrext64=0|1,exchange=0|1 parent=0|1`;
  const later = ['metadir=0', 'nrext64=0', 'exchange=0', 'parent=0'];
  expect(xfsOptions(newer, 'a')).toEqual(expect.arrayContaining(['-K', 'reflink=1', ...later]));
  expect(xfsOptions(older, 'a').filter((option) => later.includes(option))).toEqual([]);
});

test.each([
  [5, 40, 'agsize=1280m'],
  [9, 1_000, 'agsize=6912m'],
  [3_000, 4_000, 'agsize=524288m'],
])('a file of %i GiB on a disk of %i GiB gets %s', (size, disk, option) => {
  expect(xfsOptions('', 'a', { sizeBytes: size * 2 ** 30, diskBytes: disk * 2 ** 30 })).toContain(option);
});

test('the mounts of volumes are found in a directory and in a file system of their own', () => {
  const line = (device: string, root: string, point: string) =>
    `1 1 ${device} ${root} ${point} rw - ext4 /dev/vda rw\n`;
  const others =
    line('8:1', '/', '/') + line('8:1', '/agent/volumes.old/a', '/old') + line('0:9', '/agent/volumes/a', '/other');
  expect(mountsOfDirectory(others + line('8:1', '/agent/volumes/a', '/run/pod'), '/agent/volumes')).toEqual([
    '/run/pod',
  ]);
  const mounted = others + line('7:0', '/', '/agent/volumes') + line('7:0', '/', '/host/volumes');
  expect(mountsOfDirectory(mounted + line('7:0', '/a/sub', '/run/pod'), '/agent/volumes')).toEqual(['/run/pod']);
});

test('small changes of the free space are not passed on, and all others are', () => {
  const facts = {
    kind: 'Directory',
    type: 'ext4',
    hasReflinks: false,
    totalBytes: 2 ** 40,
    freeBytes: 2 ** 39,
  } as const;
  const steady = new SteadyFacts(0.2);
  steady.update(facts);
  expect(steady.update({ ...facts, freeBytes: facts.freeBytes * 0.9 })).toBe(facts);
  expect(steady.update({ ...facts, freeBytes: facts.freeBytes * 0.7 })?.freeBytes).toBe(facts.freeBytes * 0.7);
  expect(steady.update({ ...facts, freeBytes: facts.freeBytes * 0.7, oldData: 'a' })?.oldData).toBe('a');
  expect(steady.update(undefined)).toBeUndefined();
});
