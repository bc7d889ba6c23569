import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { claimForkDirectory } from '../src/plan/fork-directory.ts';
import { type PlanFlags, planRequestOf } from '../src/plan/plan-request.ts';
import type { Terminal } from '../src/terminal/terminal.ts';

test('forks that are still starting get different directories, and that of a killed fork is used again', async () => {
  await using directory = await temporaryDirectory('forks');
  const parent = join(directory.path, 'forks');
  mkdirSync(join(parent, 'fork-2'), { recursive: true });
  writeFileSync(join(parent, 'fork-2', `pid-${spawnSync('true').pid}`), '');
  {
    using forks = new DisposableStack();
    const names = [1, 2, 3].map(() => forks.use(claimForkDirectory(parent, undefined)).name);
    expect(names).toEqual(['fork-1', 'fork-2', 'fork-3']);
    expect(() => claimForkDirectory(parent, 'fork-2')).toThrow('the fork fork-2 is already running');
  }
  expect(readdirSync(directory.path)).toEqual([]);
});

test.each<[PlanFlags, string]>([
  [{ addNodes: 0, like: 'n1' }, '--add-nodes: expected a whole number from 1 to 5000, got 0'],
  [{ addNodes: 1, like: '' }, '--like: expected a non-empty string, got ""'],
  [{ cut: ['a:a'] }, '--cut: expected two different zones, got "a:a"'],
  [{ assume: ['web:1=5x'] }, '--assume: expected a duration such as 20s or 5m, got "5x"'],
])('the error for %j names the flag', async (flags, message) => {
  const context = { terminal: {} as Terminal, world: realWorld, client: undefined };
  await expect(planRequestOf(context, flags)).rejects.toThrow(message);
});
