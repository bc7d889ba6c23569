import { reserveBytes } from '@berth/api';
import { messageOf, VirtualWorld } from '@berth/world';
import { beforeEach, expect, test } from 'vitest';
import { lacksInodes } from '../../src/volume/space/space-limits.ts';
import { type SpaceRequest, VolumeSpace } from '../../src/volume/space/volume-space.ts';

// A disk of 1,000 MiB and 1,000 inodes, with a reserve of 100 MiB. Work writes 10 MiB in 100 ms.

const MiB = 2 ** 20;
let world: VirtualWorld;
let space: VolumeSpace;
/** In MiB, by path. */
let files: Map<string, number>;
let inodesPerMiB: number;
let leastFreeMiB: number;
let started: string[];

const usedMiB = (): number => [...files.values()].reduce((sum, size) => sum + size, 0);

beforeEach(() => {
  world = new VirtualWorld({ seed: 1 });
  [files, started, leastFreeMiB, inodesPerMiB] = [new Map([['pods', 500]]), [], 500, 0];
  space = new VolumeSpace({
    path: '/volumes',
    measure: async () => ({
      totalBytes: 1_000 * MiB,
      freeBytes: (1_000 - usedMiB()) * MiB,
      totalInodes: 1_000,
      freeInodes: 1_000 - usedMiB() * inodesPerMiB,
    }),
    sizeOf: async (path) => (files.get(path) ?? 0) * MiB,
    world,
    log: { warn: () => undefined },
  });
});

function start(path: string, sizeMiB: number, more: Partial<SpaceRequest> = {}, failure?: string): Promise<string> {
  const request = {
    title: 'the copy',
    path,
    retryKey: path,
    discard: async () => files.delete(path),
    signal: new AbortController().signal,
    ...more,
  };
  const written = space.write(request, async ({ signal }) => {
    started.push(path);
    for (let size = 10; size <= sizeMiB; size += 10) {
      files.set(path, size);
      leastFreeMiB = Math.min(leastFreeMiB, 1_000 - usedMiB());
      await world.timers.sleep(100, signal);
    }
    if (failure !== undefined) throw new Error(failure);
  });
  return written.then(() => 'done', messageOf);
}

const write: typeof start = (...parts) => world.run(start(...parts));
const refused = expect.stringContaining('does not fit');

test.each([
  [10, 1],
  [30, 2],
  [1_000, 50],
])('a disk of %i GiB keeps %i GiB', (total, reserve) => {
  expect(reserveBytes({ totalBytes: total * 2 ** 30 })).toBe(reserve * 2 ** 30);
});

test('5 % of the inodes stay free, where the file system counts them', () => {
  const disks = [{ freeInodes: 4, totalInodes: 100 }, { freeInodes: 5, totalInodes: 100 }, {}];
  expect(disks.map((each) => lacksInodes({ totalBytes: 1, freeBytes: 1, ...each }))).toEqual([true, false, false]);
});

test('work that would reach the reserve does not start, and work in progress counts', async () => {
  const both = [start('a', 300, { bytes: 300 * MiB }), start('b', 200, { bytes: 200 * MiB })];
  expect(await world.run(Promise.all(both))).toEqual([
    'done',
    expect.stringMatching(/^the copy does not fit: it needs 200.* MiB, but \/volumes has .* keeps 100.* and 300.* MiB/),
  ]);
  expect(await write('c', 100, { bytes: 100 * MiB })).toBe('done');
  expect(started).toEqual(['a', 'c']);
});

test.each([{}, { bytes: MiB }])(
  'work with %j is stopped at the reserve, and retried only with more space',
  async (more) => {
    expect(await write('a', 600, { ...more, isResumable: true })).toEqual(refused);
    expect(await write('a', 600, more)).toMatch(/it needs more than 4\d\d.* MiB/);
    expect([started, usedMiB(), leastFreeMiB >= 80]).toEqual([['a'], 500, true]);
    files.set('pods', 100);
    expect(await write('a', 600, more)).toBe('done');
  },
);

test('stopped work is tried again after ten minutes, because its source may have shrunk', async () => {
  await write('a', 600);
  await world.runFor(590_000);
  expect(await write('a', 10)).toEqual(refused);
  await world.runFor(20_000);
  expect(await write('a', 10)).toBe('done');
});

test('work that uses up the inodes is stopped, and is not repeated', async () => {
  inodesPerMiB = 1.5;
  for (const _attempt of [1, 2]) expect(await write('a', 300)).toContain('inodes free');
  expect([started, usedMiB()]).toEqual([['a'], 500]);
});

test('a copy of unknown size does not stop work that was promised its space', async () => {
  const both = [start('restore', 300, { bytes: 300 * MiB }), start('standby', 900)];
  expect(await world.run(Promise.all(both))).toEqual(['done', refused]);
});

test('after another failure, only resumable work keeps its files', async () => {
  expect(await write('a', 10, {}, 'no connection')).toBe('no connection');
  await write('b', 10, { isResumable: true }, 'no connection');
  expect([...files.keys()]).toEqual(['pods', 'b']);
});

test('a namespace works in turn, group by group, and delays neither urgent work nor another namespace', async () => {
  const turn = (group: string, namespace = 'shop') => ({ turn: { namespace, kind: 'standby', group } as const });
  const withdrawn = new AbortController();
  const all = Promise.all([
    start('data', 10, turn('db'), 'failed'),
    start('withdrawn', 10, { ...turn('db'), signal: withdrawn.signal }),
    start('files', 10, turn('web')),
    start('wal', 10, turn('db')),
    start('urgent', 10, { ...turn('web'), isUrgent: true }),
    start('bank', 10, turn('db', 'bank')),
  ]);
  withdrawn.abort();
  await world.runFor(50);
  expect(started.splice(0).toSorted()).toEqual(['bank', 'data', 'urgent']);
  await world.runFor(100);
  expect(started).toEqual(['wal']);
  await world.run(all);
  await write('later', 10, turn('db'));
  expect(started).toEqual(['wal', 'files', 'later']);
});

test('displaced directories give way one by one, but not to work that is urgent or would still not fit', async () => {
  files.set('older', 100).set('newer', 100);
  const kept = () => ['older', 'newer'].filter((path) => files.has(path));
  using _source = space.reclaimFrom(async () =>
    kept().map((path) => ({ path, remove: async () => files.delete(path) })),
  );
  expect(await write('a', 10, { bytes: 401 * MiB })).toEqual(refused);
  expect(await write('a', 10, { bytes: 300 * MiB, isUrgent: true })).toEqual(refused);
  await world.runFor(30_000);
  expect(kept()).toEqual(['older', 'newer']);
  expect([await write('a', 300, { bytes: 300 * MiB }), kept()]).toEqual(['done', ['newer']]);
  files.set('pods', 501);
  await world.runFor(30_000);
  expect(kept()).toEqual([]);
});

test('kept directories also give way when pods use up the inodes', async () => {
  files.set('pods', 400).set('older', 50).set('newer', 50);
  inodesPerMiB = 2;
  using _source = space.reclaimFrom(async () =>
    ['older', 'newer'].map((path) => ({ path, remove: async () => files.delete(path) })),
  );
  await world.runFor(30_000);
  expect([...files.keys()]).toEqual(['pods', 'newer']);
});

test('kept directories give way neither to the capture of a copy, nor to its pods', async () => {
  files.set('kept', 300);
  using _source = space.reclaimFrom(async () => [{ path: 'kept', remove: async () => files.delete('kept') }]);
  expect(await write('a', 200, { bytes: 200 * MiB, isForCopy: true })).toEqual(refused);
  space.postponeReclaim(60_000);
  files.set('pods', 601);
  await world.runFor(59_000);
  expect(files.has('kept')).toBe(true);
  await world.runFor(20_000);
  expect(files.has('kept')).toBe(false);
});
