import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { simulate, timeout } from './simulation-process.ts';

const regressions = join(import.meta.dirname, 'regressions');

test('the scenarios that found bugs keep all invariants', { timeout }, async () => {
  const files = readdirSync(regressions).map((name) => join(regressions, name));
  const { code, output } = await simulate(...files.flatMap((file) => ['--replay', file]));
  expect(output.match(/keeps all invariants/g), output).toHaveLength(files.length);
  expect(code).toBe(0);
});
