import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { cgroupTree } from '../src/dev/isolated/cgroup-tree.ts';

test('each isolated host gets the CPU weight of a server, and its pods as much as its other processes', () => {
  const root = mkdtempSync(join(tmpdir(), 'berth-cgroups-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const directories = ['', 'node-1/sys', 'node-1/pods'].map((path) => join(root, 'cpu/berth-test', path));
  for (const path of directories) mkdirSync(path, { recursive: true });
  const shares = directories.map((path) => join(path, 'cpu.shares'));
  for (const path of shares) writeFileSync(path, '1024');
  writeFileSync(join(root, 'cpu/cgroup.procs'), '');
  const groups = cgroupTree('berth-test', root);
  for (const host of ['server-1', 'node-1', 'node-2', 'node-1']) groups.make(host);
  expect(shares.map((path) => readFileSync(path, 'utf8'))).toEqual(['15360', '5120', '5120']);
});
