import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const main = join(import.meta.dirname, '../../src/main.ts');
const regressions = join(import.meta.dirname, 'regressions');
const timeout = 600_000;

/** The escape detector watches the whole thread, so a simulation cannot share one with the test runner. */
function simulate(...args: string[]): Promise<{ readonly code: unknown; readonly output: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, [main, '--cluster', ...args], (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    ),
  );
}

test.concurrent('ten seeds keep all invariants, and another process repeats their hashes', { timeout }, async () => {
  const [all, last] = await Promise.all([
    simulate('--short', '--hashes', '--search', '10'),
    simulate('--short', '--hashes', '--search', '1', '--from', '10'),
  ]);
  expect(all).toEqual({ code: 0, output: expect.stringContaining('10 seeds from 1, 0 failures') });
  const hashes = (output: string): string[] => output.match(/(?<=has the hash )\w+/g) ?? [];
  expect(new Set(hashes(all.output)).size).toBe(10);
  expect(hashes(last.output)).toEqual(hashes(all.output).slice(-1));
});

test.concurrent('the scenarios that found bugs keep all invariants', { timeout }, async () => {
  const files = readdirSync(regressions).map((name) => join(regressions, name));
  const { code, output } = await simulate(...files.flatMap((file) => ['--replay', file]));
  expect(output.match(/keeps all invariants/g), output).toHaveLength(files.length);
  expect(code).toBe(0);
});
