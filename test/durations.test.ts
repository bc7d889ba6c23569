import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { addDurations, fastFiles, readDurations } from './durations.ts';

const durations = { required: 6, short: 1, medium: 3, long: 4 };

function fast(budgetSeconds: number, files: readonly string[] = Object.keys(durations)): readonly string[] {
  const rule = { durations, budgetSeconds, isRequired: (file: string) => file === 'required' };
  return [...fastFiles(files, { ...rule, isPresumedFast: (file) => file !== 'new integration' })].sort();
}

test('npm test takes the required files, and then the shortest ones that fit into the budget', () => {
  expect(fast(0)).toEqual(['required']);
  expect(fast(9)).toEqual(['required', 'short']);
  expect(fast(10)).toEqual(['medium', 'required', 'short']);
});

test('a file without a record is fast only if its kind usually is', () => {
  expect(fast(100, ['new unit', 'new integration'])).toEqual(['new unit']);
});

test('a new record keeps the files that were not measured, and drops those that are gone', async () => {
  await using directory = await temporaryDirectory('durations');
  const path = join(directory.path, 'durations.json');
  await writeFile(path, JSON.stringify({ 'README.md': 1, LICENSE: 2, 'gone.test.ts': 3 }));
  addDurations(path, { LICENSE: 4.26 });
  expect(JSON.parse(await readFile(path, 'utf8'))).toEqual({ 'README.md': 1, LICENSE: 4.3 });
});

test.each(['<<<<<<< HEAD', '', '{"README.md": "0.1"}'])(
  'a record with the text %j is refused by name',
  async (text) => {
    await using directory = await temporaryDirectory('durations');
    const path = join(directory.path, 'durations.json');
    await writeFile(path, text);
    expect(() => readDurations(path)).toThrow(`${path} is damaged`);
  },
);
