import { expect, test } from 'vitest';
import { simulate, timeout } from './simulation-process.ts';

test('overlapping operations keep all invariants', { timeout }, async () => {
  const search = await simulate('--short', '--operations', '--search', '2');
  expect(search).toEqual({ code: 0, output: expect.stringContaining('2 seeds from 1, 0 failures') });
});

test('deleted claims and namespaces get their data back, and only by a restore', { timeout }, async () => {
  const search = await simulate('--short', '--deletions', '--search', '2');
  expect(search).toEqual({ code: 0, output: expect.stringContaining('2 seeds from 1, 0 failures') });
});
