import { expect, test } from 'vitest';
import { simulate, timeout } from './simulation-process.ts';

test('recoveries and restores keep all invariants', { timeout }, async () => {
  const search = await simulate('--short', '--recoveries', '--search', '1');
  expect(search).toEqual({ code: 0, output: expect.stringContaining('from 1, 0 failures') });
});

test('a failing canary keeps all invariants', { timeout }, async () => {
  const search = await simulate('--short', '--canaries', '--search', '1');
  expect(search).toEqual({ code: 0, output: expect.stringContaining('from 1, 0 failures') });
});

test('a workload that scales to zero keeps all invariants', { timeout }, async () => {
  const search = await simulate('--short', '--wakes', '--search', '1');
  expect(search).toEqual({ code: 0, output: expect.stringContaining('from 1, 0 failures') });
});

test('slow links and servers keep all invariants', { timeout }, async () => {
  const search = await simulate('--short', '--overload', '--search', '1');
  expect(search).toEqual({ code: 0, output: expect.stringContaining('from 1, 0 failures') });
});
