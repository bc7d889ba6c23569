import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import { readLoad, starvedOf } from '../../src/probe/node-starvation.ts';
import { watchForObstacle } from '../../src/probe/restart-guard.ts';

/** Shares of one second on two CPUs. A file is missing unless its share is given. */
interface Load {
  readonly busy: number;
  readonly stolen?: number;
  readonly ioWait?: number;
  readonly queued?: number;
  readonly pressure?: Readonly<Record<string, number>>;
}

function readingAfter(seconds: number, { busy, ioWait = 0, pressure, queued, stolen = 0 }: Load) {
  const ticks = (share: number): number => share * seconds * 200;
  const queue = (cpu: number) => `cpu${cpu} 0 0 0 0 0 0 1 ${(queued ?? 0) * seconds * 1e9} 1\ndomain0 3 0\n`;
  const files: Record<string, string> = {
    '/proc/stat': `cpu  ${ticks(busy)} 0 0 7 ${ticks(ioWait)} 0 0 ${ticks(stolen)} 0 0\ncpu0 1\ncpu1 1\nintr 5\n`,
    ...(queued !== undefined && { '/proc/schedstat': `version 15\n${queue(0)}${queue(1)}` }),
  };
  for (const [name, share] of Object.entries(pressure ?? {}))
    files[`/proc/pressure/${name}`] =
      `some avg10=0.00 total=${Math.round(share * seconds * 1e6)}\nfull avg10=0.00 total=0\n`;
  return readLoad(seconds * 1_000, async (path) => files[path] ?? Promise.reject(new Error('missing')));
}

test.each<readonly [string, Load, string | undefined]>([
  ['an idle node', { busy: 0.1, pressure: { cpu: 0.1, io: 0.1, memory: 0 } }, undefined],
  ['one busy process for each CPU', { busy: 1, pressure: { cpu: 0.1 } }, undefined],
  ['many busy processes', { busy: 1, pressure: { cpu: 0.9 } }, 'a CPU'],
  ['a load exactly at the limits', { busy: 0.75, pressure: { cpu: 0.5 } }, 'a CPU'],
  ['a container at its own CPU limit', { busy: 0.1, pressure: { cpu: 0.9 } }, undefined],
  ['a busy hypervisor', { busy: 0.2, stolen: 0.7, pressure: { cpu: 0.1 } }, 'a CPU'],
  ['a slow disk', { busy: 0.1, pressure: { cpu: 0, io: 0.8 } }, 'a disk'],
  ['thrashing', { busy: 0.1, pressure: { io: 0.8, memory: 0.8 } }, 'memory'],
  ['long queues without pressure information', { busy: 1, queued: 3 }, 'a CPU'],
  ['short queues without pressure information', { busy: 1, queued: 0.1 }, undefined],
  ['a slow disk without pressure information', { busy: 0.1, ioWait: 0.8 }, 'a disk'],
  ['busy CPUs without any count of waits', { busy: 1 }, 'a CPU'],
])('what a node lacks with %s', async (_, load, expected) => {
  expect(starvedOf(await readingAfter(100, load), await readingAfter(101, load))).toBe(expected);
});

test('waits that only one reading has counted are unknown', async () => {
  const [counted, uncounted] = [{ busy: 1, queued: 0 }, { busy: 1 }];
  expect(starvedOf(await readingAfter(100, counted), await readingAfter(101, uncounted))).toBe('a CPU');
  expect(starvedOf(await readingAfter(100, uncounted), await readingAfter(101, counted))).toBe('a CPU');
});

test('a load that cannot be read prevents a restart, with the error', async () => {
  const evidence = { findDatabases: async () => [], readLoad: () => Promise.reject(new Error('denied')) };
  expect((await watchForObstacle(evidence, 'id', new FakeWorld())())?.message).toContain('(denied)');
});
