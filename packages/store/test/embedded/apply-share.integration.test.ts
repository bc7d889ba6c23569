import { crc32 } from 'node:zlib';
import { emptyConfiguration, entryKinds, foundingBase, frameEntry, logIndex, term } from '@berth/raft';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { packFrames } from '../../src/consensus/frame-packing.ts';
import { Replica } from '../../src/embedded/replica.ts';
import { encodeCommand } from '../../src/state/command.ts';
import { testDirectory } from '../test-directory.ts';

const directory = await testDirectory('apply-share');
const count = 300;
const command = encodeCommand({ kind: 'txn', wallMs: 1, fenceTerm: undefined, request: { compare: [], success: [] } });
const entries = Array.from({ length: count }, (_, at) => {
  const place = { index: logIndex(at + 1), term: term(1), kind: entryKinds.command };
  return frameEntry(place, { session: 0, sequence: 0, ackedBelow: 0 }, command, crc32);
});

test.each([
  [0, 5],
  [30, 30],
  [400, 50],
])('beside turns of %i ms, a backlog is applied in slices of %i ms', async (otherMs, sliceMs) => {
  let nowMs = 0;
  const soon = (next: () => void) => {
    nowMs += otherMs;
    return realWorld.timers.soon(next);
  };
  const world = {
    ...realWorld,
    clock: { ...realWorld.clock, monotonicMs: () => nowMs },
    timers: { ...realWorld.timers, soon },
  };
  const done = Promise.withResolvers<void>();
  const applied: number[] = [];
  const replica = new Replica(world, directory, {
    outcome: () => void nowMs++,
    applied(index) {
      applied.push(index);
      if (index === count) done.resolve();
    },
    stateReplaced: () => undefined,
    failed: done.reject,
  });
  await replica.openState(`state-${otherMs}`);
  replica.start('cluster', foundingBase(emptyConfiguration));
  replica.enqueue(packFrames(entries));
  await done.promise;
  await replica.close();
  expect(applied.slice(0, 3)).toEqual([5, 5 + sliceMs, 5 + 2 * sliceMs]);
});
