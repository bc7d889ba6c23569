import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { type HostDirectories, initPid } from '../src/dev/isolated/isolated-host.ts';

function hostDirectories(): HostDirectories {
  const run = mkdtempSync(join(tmpdir(), 'berth-host-'));
  onTestFinished(() => rmSync(run, { recursive: true, force: true }));
  return { run, disk: '' };
}

/**
 * Starts a process with this argument and one child, and records it as the host's launcher. Returns the child's PID.
 */
async function noteProcess({ run }: HostDirectories, argument: string): Promise<number> {
  const outer = spawn('sh', ['-c', `sh -c 'echo $$; read line'; true`, 'outer', argument]);
  onTestFinished(() => void outer.stdin.end());
  const [output] = await once(outer.stdout, 'data');
  writeFileSync(join(run, 'outer.pid'), String(outer.pid));
  return Number(output);
}

test('the init process of a host is the child of the process that booted it', async () => {
  const directories = hostDirectories();
  expect(initPid(directories)).toBeUndefined();
  const child = await noteProcess(directories, directories.run);
  expect(initPid(directories)).toBe(child);
});

test('a host is down if its PID was reused, even by another host', async () => {
  const directories = hostDirectories();
  await noteProcess(directories, `${directories.run}0`);
  expect(initPid(directories)).toBeUndefined();
});
