import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { memoryEpoch } from '../../../../test/support/node-agent/memory-epoch.ts';
import { IdentityFiles } from '../../src/identity/node-identity.ts';

const saved = { id: 'b', revision: 200, ancestors: ['a', ''] };
const later = { id: 'c', revision: 201, ancestors: [''] };

test.each([
  ['its own epoch', saved, /current/],
  ['a later restore of an older backup', later, /later/],
  ['the first epoch', { id: '', revision: 0, ancestors: [] }, /refused.*has replaced its state/],
  ['an older sibling', { ...later, revision: 199 }, /refused.*wrong clock.*--after-revision 200/],
  ['a sibling with the same start', { ...later, revision: 200 }, /refused/],
  ['an invalid epoch', { ...later, revision: '300' }, /refused.*invalid/],
])('a node meets a server of %s', (_name, stated, verdict) => {
  const found = memoryEpoch({ saved }).check({ address: 'member:6444', header: JSON.stringify(stated) });
  expect(JSON.stringify(found)).toMatch(verdict);
});

test('a server that states no epoch is obeyed only in the first one', () => {
  const evidence = { address: 'member:6444', header: undefined };
  expect(memoryEpoch({ saved }).check(evidence).kind).toBe('refused');
  expect(memoryEpoch().check(evidence).kind).toBe('current');
});

test('a node does not obey an epoch that it cannot save', async () => {
  const epoch = memoryEpoch({ saved, save: () => Promise.reject(new Error('ENOSPC')) });
  await expect(epoch.admit('s:1', JSON.stringify(later))).rejects.toThrow(/cannot save.*ENOSPC/);
  expect(epoch.current).toBe(saved);
});

test('of two epochs that arrive together, a node keeps the later one, and reports the other server', async () => {
  const epoch = memoryEpoch();
  const results = await Promise.allSettled([later, saved].map((each) => epoch.admit(each.id, JSON.stringify(each))));
  expect(results.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  expect(epoch.report()).toEqual({ epoch: later, refused: { ageMs: { b: expect.any(Number) } } });
  await epoch.admit('b', JSON.stringify(later));
  expect(epoch.report().refused).toEqual({ ageMs: {} });
});

test('a saved epoch applies only to its cluster, and a damaged one is an error', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'berth-epoch-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const files = new IdentityFiles(directory);
  await files.saveEpoch('c1', saved);
  expect([await files.loadEpoch('c1'), await files.loadEpoch('c2')]).toEqual([saved, undefined]);
  await writeFile(join(directory, 'identity', 'epoch.json'), '');
  await expect(files.loadEpoch('c1')).rejects.toThrow('epoch.json is damaged');
});
