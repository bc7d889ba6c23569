import { expect, test } from 'vitest';
import { lossText } from '../src/text/write-loss.ts';

test.each([
  [0, false, 'at least 1 second'],
  [18_001, false, 'at least 19 seconds'],
  [120_000, false, 'at least 2 minutes'],
  [120_001, false, 'at least 3 minutes'],
  [10_000, true, 'at most 1 minute'],
  [60_001, true, 'at most 2 minutes'],
  [180 * 60_000, true, 'at most 180 minutes'],
  [180 * 60_000 + 1, true, 'at most 4 hours'],
])('a loss of %i ms is rounded up (a limit: %s)', (spanMs, isLimit, text) => {
  expect(lossText({ spanMs, isLimit })).toBe(`${text} of writes`);
});
