import { expect, test } from 'vitest';
import { simulateScale } from '../scale/scale-command.ts';

const timeout = 3_600_000;

test('5,000 nodes and 150,000 pods in 24 zones settle after a cold start, crashes and a lost zone', {
  timeout,
}, async () => {
  const result = await simulateScale('--nodes 5000 --pods 30 --zones 24');
  expect(result).toEqual({ code: 0, output: expect.stringContaining('no healthy node was lost') });
});
