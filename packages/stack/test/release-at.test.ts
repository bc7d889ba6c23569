import { formatTime } from '@berth/api';
import { expect, test } from 'vitest';
import { releaseAt } from '../src/records/release-at.ts';

/** Each release began in the second of its number. */
const at = (second: number, served: readonly number[], failed: readonly number[] = []) => {
  const all = [...served, ...failed].toSorted((a, b) => a - b);
  const releases = all.map(
    (number) =>
      ({ number, result: served.includes(number) ? 'served' : 'failed', time: formatTime(number * 1_000) }) as const,
  );
  return releaseAt(releases, second * 1_000)?.number;
};

test('the release of a moment is the last one that had served', () => {
  expect([0, 1, 2, 3, 4, 9].map((second) => at(second, [1, 2, 4], [3]))).toEqual([undefined, 1, 2, 2, 4, 4]);
  expect(releaseAt([{ number: 1, result: 'served' }], 0)?.number).toBe(1);
  expect(at(1, [], [1])).toBeUndefined();
});

test('it is not guessed where records have expired', () => {
  expect([at(2, [1, 5]), at(4, [1, 5], [4]), at(6, [1, 5, 6, 9]), at(5, [1, 5, 6, 9])]).toEqual([
    undefined,
    undefined,
    undefined,
    5,
  ]);
});
