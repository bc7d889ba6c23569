import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { DiskWatch } from '../src/node/disk-watch.ts';
import type { DiskSpace } from '../src/node/host-facts.ts';
import { NodeWatch } from '../src/node/node-watch.ts';

const spacious = { totalBytes: 1000, freeBytes: 500, totalInodes: 1000, freeInodes: 500 };

function openWatch() {
  const world = new FakeWorld();
  const machine = { engineDisk: Promise.resolve<DiskSpace>(spacious), memory: 2 ** 30, pids: 0.5, reports: 0 };
  const disks = [
    { path: '/data', holds: 'volumes' },
    { path: '/docker', holds: 'images' },
  ];
  const watch = new NodeWatch({
    world,
    engine: { listImages: async () => [] },
    disks: new DiskWatch(disks, async (path) => (path === '/docker' ? machine.engineDisk : spacious), world.timers),
    memoryAvailableBytes: async () => machine.memory,
    pidsFreeShare: async () => machine.pids,
    volumeProblems: async () => ({}),
    unresponsiveVolumes: () => [],
    onChange: () => machine.reports++,
  });
  const problemsAfter = async (change: Partial<typeof machine>, waitMs = 10_000) => {
    Object.assign(machine, change);
    await world.advance(waitMs);
    return Object.fromEntries(Object.entries(watch.health.problems).filter(([, problem]) => problem !== undefined));
  };
  return { machine, problemsAfter };
}

const disk = (change: Partial<DiskSpace>) => ({ engineDisk: Promise.resolve({ ...spacious, ...change }) });

test.each([
  ['DiskPressure', '/docker (images) is running out of space', disk({ freeBytes: 29 })],
  ['DiskPressure', '/docker (images) is running out of inodes', disk({ freeInodes: 0 })],
  ['MemoryPressure', 'too little memory', { memory: 2 ** 20 }],
  ['PIDPressure', 'too few process ids', { pids: 0.01 }],
])('a node reports %s: %s', async (type, text, change) => {
  const { problemsAfter } = openWatch();
  expect(await problemsAfter({})).toEqual({});
  expect(await problemsAfter(change)).toEqual({
    [type]: expect.objectContaining({ message: expect.stringContaining(text) }),
  });
});

test('a file system without a fixed number of inodes is not short of them', async () => {
  expect(await openWatch().problemsAfter(disk({ totalInodes: 0, freeInodes: 0 }))).toEqual({});
});

test('a disk that stays near the threshold is reported once', async () => {
  const { machine, problemsAfter } = openWatch();
  for (const freeBytes of [29, 31, 20, 35])
    expect(await problemsAfter(disk({ freeBytes }))).toHaveProperty('DiskPressure');
  expect(machine.reports).toBe(1);
  expect(await problemsAfter(disk({ freeBytes: 41 }))).toEqual({});
});

test('an unresponsive disk is reported, and the other checks continue', async () => {
  const { machine, problemsAfter } = openWatch();
  const answer = Promise.withResolvers<DiskSpace>();
  const problems = await problemsAfter({ engineDisk: answer.promise, pids: 0 }, 40_000);
  expect(problems).toMatchObject({
    FileSystemUnresponsive: { message: expect.stringContaining('/docker') },
    PIDPressure: {},
  });
  machine.pids = 1;
  answer.resolve(spacious);
  expect(await problemsAfter({})).toEqual({});
});
