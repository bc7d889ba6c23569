import { join } from 'node:path';
import { expect, test } from 'vitest';
import { revision } from '../../src/revision.ts';
import type { PurgePort } from '../../src/state/history-purge.ts';
import { purgeSegments } from '../../src/state/segment-purge.ts';
import { recordKeys } from '../../src/state/state-records.ts';
import { StateCopy, statesOf } from '../state-copy.ts';
import { keysInUse, openState } from '../state-in-use.ts';
import { testDirectory } from '../test-directory.ts';

const directory = await testDirectory('era-forgetting');
const path = join(directory, 'full');
const { state, write, writeKey } = await openState(path, 90_000);
// Changes only once, long before: its value moves.
writeKey(0, keysInUse);
for (let round = 0; round < 30; round++) write(round);
await state.writer.settle();
await state.writer.idle();
const segments = structuredClone(state.writer.meta().eras);
const [before, segment] = segments;
if (before === undefined || segment === undefined) throw new Error('no segment has ended');
/** The start of the second segment, after more records than one write deletes. */
const below = segment.from;
const { bytes } = before;
const kept = [below, below + 1, below + 40].map(revision);
const expected = await statesOf(state.history, kept);
await state.close();

const purge = (port: PurgePort, from: number): Promise<void> => purgeSegments(port, from, below, bytes);

test('only current values are rewritten, and retained previous values are deleted', async () => {
  await using copy = await StateCopy.make(path, join(directory, 'once'));
  await copy.database.level.put(recordKeys.previous('/k3'), new Uint8Array(80));
  const written: string[] = [];
  copy.database.level.on('write', (operations) => {
    for (const { type, key } of operations) if (type === 'put') written.push(String(key));
  });
  await copy.purge(purge);
  expect(written).toEqual([recordKeys.present(`/k${keysInUse}`)]);
  expect(await copy.database.level.get(recordKeys.previous('/k3'))).toBeUndefined();
  await copy.expectStates(kept, expected);
});

test('everything before the segment is deleted, and its size is reported', async () => {
  await using copy = await StateCopy.make(path, join(directory, 'gone'));
  await copy.purge(purge);
  expect(await copy.database.oldestHistory()).toBe(below);
  expect(copy.deletedBytes).toBe(bytes);
});

test('purged history is not read, so corruption in it does no harm', async () => {
  await using copy = await StateCopy.make(path, join(directory, 'damaged'));
  await copy.purge(async (port, from) => {
    for (let at = from; at < below; at++) await copy.database.level.put(recordKeys.history(at), new Uint8Array(80));
    await purge(port, from);
  });
  await copy.expectStates(kept, expected);
});

test('segment boundaries survive a restart', async () => {
  await using copy = await StateCopy.make(path, join(directory, 'started'));
  expect((await copy.database.load())?.meta.eras).toEqual(segments);
});

test('a crash after any write loses no retained data, and the next compaction completes the purge', async () => {
  for (let writes = 0; ; writes++) {
    await using copy = await StateCopy.make(path, join(directory, `crash-${writes}`));
    const complete = await copy.purge(purge, writes);
    await copy.expectStates(kept, expected);
    await copy.purge(purge);
    await copy.expectStates(kept, expected);
    expect(await copy.database.oldestHistory()).toBe(below);
    if (!complete) continue;
    expect(writes).toBeGreaterThan(3);
    return;
  }
});
