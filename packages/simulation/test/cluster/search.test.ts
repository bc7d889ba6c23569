import { execFile } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { randomCases } from '@berth/testing';
import { expect, test } from 'vitest';

const main = join(import.meta.dirname, '../../src/main.ts');
const regressions = join(import.meta.dirname, 'regressions');
const timeout = 600_000;
const seeds = Math.max(2, randomCases(10));

/** The escape detector watches the whole thread, so a simulation cannot share one with the test runner. */
function simulate(...args: string[]): Promise<{ readonly code: unknown; readonly output: string }> {
  return new Promise((resolve) =>
    execFile(process.execPath, [main, '--cluster', ...args], (error, stdout, stderr) =>
      resolve({ code: error?.code ?? 0, output: stdout + stderr }),
    ),
  );
}

test.concurrent('ten seeds keep all invariants, and another process repeats their hashes', { timeout }, async () => {
  await using directory = await mkdtempDisposable(join(tmpdir(), 'berth-hashes-'));
  const file = join(directory.path, 'hashes.txt');
  const search = await simulate('--short', '--hashes', file, '--search', String(seeds));
  expect(search).toEqual({ code: 0, output: expect.stringContaining(`${seeds} seeds from 1, 0 failures`) });
  const lines = (await readFile(file, 'utf8')).trimEnd().split('\n');
  expect(new Set(lines.map((line) => line.split(' ')[2])).size).toBe(seeds);

  await writeFile(file, `1 short 0000000000000000\n${lines.at(-1)}\n`);
  const { code, output } = await simulate('--verify', file);
  expect(output).toContain(`seed 1 has the hash ${lines[0]?.split(' ')[2]} instead of 0000000000000000`);
  expect(output).toContain('2 seeds repeated, 1 difference, 0 escapes');
  expect(code).toBe(1);
});

test.concurrent('overlapping operations keep all invariants', { timeout }, async () => {
  const search = await simulate('--short', '--operations', '--search', '2');
  expect(search).toEqual({ code: 0, output: expect.stringContaining('2 seeds from 1, 0 failures') });
});

test.concurrent('recoveries and restores keep all invariants', { timeout }, async () => {
  const search = await simulate('--short', '--recoveries', '--search', '1');
  expect(search).toEqual({ code: 0, output: expect.stringContaining('from 1, 0 failures') });
});

test.concurrent('a failing canary keeps all invariants', { timeout }, async () => {
  const search = await simulate('--short', '--canaries', '--search', '1');
  expect(search).toEqual({ code: 0, output: expect.stringContaining('from 1, 0 failures') });
});

test.concurrent('a workload that scales to zero keeps all invariants', { timeout }, async () => {
  const search = await simulate('--short', '--wakes', '--search', '1');
  expect(search).toEqual({ code: 0, output: expect.stringContaining('from 1, 0 failures') });
});

test.concurrent('slow links and servers keep all invariants', { timeout }, async () => {
  const search = await simulate('--short', '--overload', '--search', '1');
  expect(search).toEqual({ code: 0, output: expect.stringContaining('from 1, 0 failures') });
});

test.concurrent('the scenarios that found bugs keep all invariants', { timeout }, async () => {
  const files = readdirSync(regressions).map((name) => join(regressions, name));
  const { code, output } = await simulate(...files.flatMap((file) => ['--replay', file]));
  expect(output.match(/keeps all invariants/g), output).toHaveLength(files.length);
  expect(code).toBe(0);
});
