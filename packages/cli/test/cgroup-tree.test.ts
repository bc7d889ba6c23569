import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { cgroupTree } from '../src/dev/isolated/cgroup-tree.ts';

test('each isolated host gets the CPU weight of one process, instead of all hosts sharing it', () => {
  const root = mkdtempSync(join(tmpdir(), 'berth-cgroups-'));
  onTestFinished(() => rmSync(root, { recursive: true }));
  mkdirSync(join(root, 'cpu'));
  writeFileSync(join(root, 'cpu/cgroup.procs'), '');
  const groups = cgroupTree('berth-test', root);
  for (const host of ['server-1', 'node-1', 'node-2', 'node-1']) groups.make(host);
  expect(readFileSync(join(root, 'cpu/berth-test/cpu.shares'), 'utf8')).toBe('3072');
});
