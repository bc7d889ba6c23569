// Requires: root

import { lstatSync, mkdtempSync, readdirSync, readFileSync, readlinkSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { writeAtomically } from '../../src/volume/atomic-writer.ts';
import { keyedPayload, type Payload, safePath } from '../../src/volume/volume-payload.ts';

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'berth-atomic-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

function payload(files: Record<string, string>, mode = 0o644): Payload {
  return new Map(Object.entries(files).map(([path, text]) => [path, { bytes: Buffer.from(text), mode }]));
}

test('files are symlinks into a hidden version directory, as programs that watch ..data expect', async () => {
  await writeAtomically(directory, payload({ a: '1', 'deep/er/b': '2' }), undefined);
  expect(readdirSync(directory).filter((name) => !name.startsWith('..'))).toEqual(['a', 'deep']);
  expect(readlinkSync(join(directory, 'a'))).toBe('..data/a');
  expect(readFileSync(join(directory, 'deep/er/b'), 'utf8')).toBe('2');
  expect(lstatSync(join(directory, '..data')).isSymbolicLink()).toBe(true);
});

test('a change replaces all files in one step and leaves nothing of the old version', async () => {
  await writeAtomically(directory, payload({ a: '1', old: 'x' }), undefined);
  const before = readlinkSync(join(directory, '..data'));
  await writeAtomically(directory, payload({ a: '2', new: 'y' }), undefined);
  const after = readlinkSync(join(directory, '..data'));
  expect(after).not.toBe(before);
  expect(readdirSync(directory).sort()).toEqual(['..data', after, 'a', 'new'].sort());
  expect(readFileSync(join(directory, 'a'), 'utf8')).toBe('2');
});

test('nothing is touched without a change, and a new mode counts as a change', async () => {
  await writeAtomically(directory, payload({ a: '1' }), undefined);
  const before = lstatSync(join(directory, '..data')).ctimeMs;
  await writeAtomically(directory, payload({ a: '1' }), undefined);
  expect(lstatSync(join(directory, '..data')).ctimeMs).toBe(before);
  await writeAtomically(directory, payload({ a: '1' }, 0o600), undefined);
  expect(statSync(join(directory, 'a')).mode & 0o777).toBe(0o600);
});

test('fsGroup can read what the owner can', async () => {
  await writeAtomically(directory, payload({ a: '1' }, 0o400), process.getgid?.() ?? 0);
  expect(statSync(join(directory, 'a')).mode & 0o777).toBe(0o440);
});

test('recovers from an interrupted write', async () => {
  await writeAtomically(directory, payload({ a: '1' }), undefined);
  rmSync(join(directory, '..data'));
  await writeAtomically(directory, payload({ a: '1' }), undefined);
  expect(readFileSync(join(directory, 'a'), 'utf8')).toBe('1');
});

const source = { what: 'configmap "c"', items: undefined, optional: false, defaultMode: 0o644 };
const data = new Map([
  ['a', Buffer.from('1')],
  ['b', Buffer.from('2')],
]);

test('all keys, or only the listed items, become files with their paths and modes', () => {
  expect([...keyedPayload('v', { ...source, data }).keys()]).toEqual(['a', 'b']);
  const items = [{ key: 'b', path: 'x/y', mode: 0o400 }];
  expect([...keyedPayload('v', { ...source, data, items })]).toEqual([
    ['x/y', { bytes: Buffer.from('2'), mode: 0o400 }],
  ]);
});

test('a missing object or key is reported unless it is optional', () => {
  expect(() => keyedPayload('v', { ...source, data: undefined })).toThrow(
    'MountVolume.SetUp failed for volume "v" : configmap "c" not found',
  );
  const items = [{ key: 'z', path: 'z' }];
  expect(() => keyedPayload('v', { ...source, data, items })).toThrow('references non-existent config key: z');
  const ofSecret = { ...source, what: 'secret "s"', data, items };
  expect(() => keyedPayload('v', ofSecret)).toThrow('references non-existent secret key: z');
  expect(keyedPayload('v', { ...source, data: undefined, optional: true }).size).toBe(0);
  expect(keyedPayload('v', { ...source, data, items, optional: true }).size).toBe(0);
});

test.each(['', '/etc/passwd', '../up', 'a/../../b', '..data'])('path %j is rejected', (path) => {
  expect(() => safePath('v', path)).toThrow('must be relative');
});
