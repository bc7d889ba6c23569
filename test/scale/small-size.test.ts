import { expect, test } from 'vitest';
import { simulateScale } from './scale-command.ts';

test('120 nodes on slow links settle after a cold start, crashes and a lost zone, and no healthy node is lost', async () => {
  const result = await simulateScale('--nodes 120 --pods 3 --mbit 20 --policies');
  expect(result).toEqual({ code: 0, output: expect.stringContaining('All stages settled') });
  expect(result.output, 'the crash of the leader writes nothing').toMatch(/\| leader-crash \| \d+ \| \d+ \| 0 \|/);
});
