import { join } from 'node:path';
import { expect, test } from 'vitest';
import { revision } from '../../src/revision.ts';
import { type PurgePort, purgeHistory } from '../../src/state/history-purge.ts';
import { recordKeys } from '../../src/state/state-records.ts';
import { StateCopy, statesOf } from '../state-copy.ts';
import { keysInUse, openState } from '../state-in-use.ts';
import { testDirectory } from '../test-directory.ts';

const directory = await testDirectory('forgetting');
/** Writes per key: several blocks of records to read, and more than one write deletes. */
const rounds = 42;
/** In the middle of the last round, whose values are still current. */
const below = (rounds - 1) * keysInUse + 20;
/** The first revision of all is 2, and the first transaction writes the key that changes only once. */
const isLasting = (key: number): boolean => key === keysInUse || 3 + (rounds - 1) * keysInUse + key < below;
const kept = [below, below + 1, below + 40].map(revision);

const path = join(directory, 'full');
const { state, write, writeKey } = await openState(path);
// Changes only once, long before: its value moves.
writeKey(0, keysInUse);
for (let round = 0; round < rounds; round++) write(round);
await state.writer.settle();
await state.writer.idle();
const expected = await statesOf(state.history, kept);
await state.close();

const purge = (port: PurgePort, from: number): Promise<void> => purgeHistory(port, from, below);

test('the last value of a key is written once, however often it changed in the purged history', async () => {
  await using used = await StateCopy.make(path, join(directory, 'once'));
  const written: string[] = [];
  used.database.level.on('write', (operations) => {
    for (const { type, key } of operations) if (type === 'put') written.push(String(key));
  });
  await used.purge(purge);
  const expectedWrites = Array.from({ length: keysInUse + 1 }, (_, key) =>
    isLasting(key) ? recordKeys.present(`/k${key}`) : recordKeys.previous(`/k${key}`),
  );
  expect(written.toSorted()).toEqual(expectedWrites.toSorted());
  await used.expectStates(kept, expected);
});

test('all compacted history is deleted, and its size is reported', async () => {
  await using used = await StateCopy.make(path, join(directory, 'gone'));
  const { historyBytes } = (await used.database.load())?.meta ?? { historyBytes: 0 };
  await used.purge(purge);
  expect(await used.database.oldestHistory()).toBe(below);
  let left = 0;
  for await (const slice of used.database.historyFromEnd(below, Number.MAX_SAFE_INTEGER / 2))
    for (const [, record] of slice) left += record.length;
  expect(used.deletedBytes).toBe(historyBytes - left);
});

// The smaller number of keys makes the purge run in parts.
test.each([Number.POSITIVE_INFINITY, 7])(
  'a crash after any write loses no retained data, and the next compaction completes the purge (%d keys at once)',
  async (keysAtOnce) => {
    const inParts = (port: PurgePort, from: number): Promise<void> => purgeHistory(port, from, below, keysAtOnce);
    for (let writes = 0; ; writes++) {
      await using used = await StateCopy.make(path, join(directory, `crash-${keysAtOnce}-${writes}`));
      const complete = await used.purge(inParts, writes);
      await used.expectStates(kept, expected);
      await used.purge(inParts);
      await used.expectStates(kept, expected);
      expect(await used.database.oldestHistory()).toBe(below);
      if (!complete) continue;
      expect(writes).toBeGreaterThan(2);
      return;
    }
  },
);
