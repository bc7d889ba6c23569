import type { NodeSystemInfo } from '@berth/api';
import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { DiskWatch } from '../../src/node/disk-watch.ts';
import type { DiskSpace } from '../../src/node/host-facts.ts';
import { nodeStatus } from '../../src/node/node-status.ts';
import { NodeWatch } from '../../src/node/node-watch.ts';

const spacious = { totalBytes: 1000, freeBytes: 500, totalInodes: 1000, freeInodes: 500 };

function openWatch(options: { networkApplied?: Promise<void> } = {}) {
  const world = new FakeWorld();
  const machine = {
    engineDisk: Promise.resolve<DiskSpace>(spacious),
    memory: 2 ** 30,
    pids: 0.5,
    reports: 0,
    hasIpv6: false,
  };
  const disks = [
    { path: '/data', holds: 'volumes' },
    { path: '/docker', holds: 'images' },
  ];
  const watch = new NodeWatch({
    ...options,
    world,
    engine: { listImages: async () => [] },
    disks: new DiskWatch(disks, async (path) => (path === '/docker' ? machine.engineDisk : spacious), world.timers),
    memoryAvailableBytes: async () => machine.memory,
    pidsFreeShare: async () => machine.pids,
    volumeProblems: async () => ({}),
    unresponsiveVolumes: () => [],
    ipv6Address: async () => (machine.hasIpv6 ? '2001:db8::1' : undefined),
    onChange: () => machine.reports++,
  });
  const problemsAfter = async (change: Partial<typeof machine>, waitMs = 10_000) => {
    Object.assign(machine, change);
    await world.advance(waitMs);
    return Object.fromEntries(Object.entries(watch.health.problems).filter(([, problem]) => problem !== undefined));
  };
  return { machine, problemsAfter, watch };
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

test('a node lists its IPv6 address only while an interface has it', async () => {
  const { problemsAfter, watch } = openWatch();
  const facts = { name: 'n1', labels: {}, taints: [], addresses: [], capacity: {}, allocatable: {}, runtimes: [] };
  for (const hasIpv6 of [false, true, false]) {
    await problemsAfter({ hasIpv6 });
    const { addresses } = nodeStatus({ ...facts, system: {} as NodeSystemInfo }, watch.health);
    expect(addresses?.some(({ address }) => address === '2001:db8::1')).toBe(hasIpv6);
  }
});

test('an agent reports NetworkUnavailable=False only after it has applied its rules', async () => {
  const applied = Promise.withResolvers<void>();
  const { problemsAfter, watch } = openWatch({ networkApplied: applied.promise });
  const facts = { name: 'n1', labels: {}, taints: [], addresses: [], capacity: {}, allocatable: {}, runtimes: [] };
  const condition = () =>
    nodeStatus({ ...facts, system: {} as NodeSystemInfo }, watch.health).conditions?.find(
      ({ type }) => type === 'NetworkUnavailable',
    );
  await problemsAfter({});
  expect(condition()).toBeUndefined();
  applied.resolve();
  await problemsAfter({}, 0);
  expect(condition()?.status).toBe('False');
});
