import { appendFile, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { replacedDataObstacles } from '../src/stack/build-context.ts';

test.each([
  ['data', 'data', 1],
  ['volumes/db', 'volumes/db', 1],
  ['volumes/db', '*\n!volumes', 1],
  ['volumes/db', '/volumes/\r', 0],
  ['data', './data*', 0],
])('the replaced %s with the rules %j blocks %i builds, and none after the remedy', async (path, rules, count) => {
  await using directory = await temporaryDirectory('build-context');
  const plan = { args: [], context: directory.path, origin: 'web' };
  await mkdir(join(plan.context, `${path}.before-restore-0123abcd`), { recursive: true });
  await writeFile(join(plan.context, '.dockerignore'), `${rules}\n`);
  const obstacles = replacedDataObstacles(plan);
  expect(obstacles).toHaveLength(count);
  for (const [, line = '', file = ''] of obstacles.join().matchAll(/"(.*)" to (\S+)/g)) await appendFile(file, line);
  expect(replacedDataObstacles(plan)).toEqual([]);
});

test('a remote context is not searched', () => {
  expect(replacedDataObstacles({ args: [], context: 'https://example.com/app.git', origin: 'web' })).toEqual([]);
});
