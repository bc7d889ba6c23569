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

test('conversions of a node keep its volumes through kills and power losses', { timeout }, async () => {
  const run = await simulate('--short', '--conversions', '--seed', '4', '--trace');
  expect(run.code, run.output.slice(-1_000)).toBe(0);
  expect(run.output).toMatch(/CONVERSION UseDisk of \S+ is Completed/);
});
