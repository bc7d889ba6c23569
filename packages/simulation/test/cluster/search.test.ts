import { mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { simulate, timeout } from './simulation-process.ts';

const seeds = 10;

test('ten seeds keep all invariants, and another process repeats their hashes', { timeout }, async () => {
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
