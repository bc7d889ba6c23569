import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { clusterMutants } from './planted/cluster-mutants.ts';
import { raftMutants } from './planted/raft-mutants.ts';
import { packageUrl, patched } from './source-patches.ts';

const run = (...args: readonly string[]) =>
  promisify(execFile)(process.execPath, [join(import.meta.dirname, 'main.ts'), ...args]);

test.each([...raftMutants, ...clusterMutants])('$id still matches the source that it patches', ({ patches }) => {
  for (const patch of patches) {
    const source = readFileSync(packageUrl(patch.file), 'utf8');
    expect(patched(source, patch)).not.toBe(source);
  }
});

test('mutants are caught, and the report shows by what', async () => {
  const { stdout } = await run('--planted', '--only', 'M5,M6,M10,M23', '--hours', '0.3');
  expect(stdout).toMatch(/\| M5 \| .+ \| script \| `figure-8` \| - \|/);
  expect(stdout).toMatch(/\| M10 \| .+ \| search \| .+ \| seed 1 after 0\.\d+ h: durable on a quorum \|/);
  expect(stdout).toMatch(/\| M23 \| .+ \| script \| `aba` \| - \|/);
  expect(stdout).toMatch(
    /\| M6 \| .+ \| script and search \| `log-comparison` \| seed \d+ after 0\.\d+ h: leader completeness \|/,
  );
  expect(stdout.trimEnd().split('\n').at(-1)).toBe('4 of 4 caught');
});

test('a mutant that is not caught makes the command fail', async () => {
  const failed = run('--planted', '--only', 'M32', '--hours', '0.001');
  await expect(failed).rejects.toMatchObject({ code: 1, stdout: expect.stringMatching(/\n0 of 1 caught\n$/) });
});

test('a path selects the guards of its files', async () => {
  const { stdout } = await run(join(import.meta.dirname, '../../packages/stack/src/records/release-retention.ts'));
  expect(stdout).toMatch(/ --- \|\n\| releases of stacks \| [1-9].* \| 0 \|\n\n(\d+) of \1 caught\n$/);
});

test('an unknown name is a usage error', async () => {
  const stderr = expect.stringContaining('--only has "C1"; expected some of M1, M2');
  await expect(run('--planted', '--only', 'C1')).rejects.toMatchObject({ code: 2, stderr });
});

test('the report in the documentation lists these mutants, and all of them are caught', () => {
  const report = readFileSync(packageUrl('simulation/mutants.md'), 'utf8');
  const rows = [...report.matchAll(/^\| (M\d+) +\| (.+?) +\|/gm)].map(([, id, bug]) => ({ id, bug }));
  expect(rows).toEqual(raftMutants.map(({ id, bug }) => ({ id, bug })));
  expect(report).toContain('\n32 of 32 caught\n');
});
