import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { cgroupTree } from '../src/dev/isolated/cgroup-tree.ts';

test('each isolated host gets the CPU weight of a server, instead of all hosts sharing it', () => {
  const root = mkdtempSync(join(tmpdir(), 'berth-cgroups-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'cpu/berth-test/node-1/sys'), { recursive: true });
  const shares = ['cpu/berth-test/cpu.shares', 'cpu/berth-test/node-1/sys/cpu.shares'].map((path) => join(root, path));
  for (const path of shares) writeFileSync(path, '1024');
  writeFileSync(join(root, 'cpu/cgroup.procs'), '');
  const groups = cgroupTree('berth-test', root);
  for (const host of ['server-1', 'node-1', 'node-2', 'node-1']) groups.make(host);
  expect(shares.map((path) => readFileSync(path, 'utf8'))).toEqual(['15360', '5120']);
});
