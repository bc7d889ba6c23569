import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { raiseKernelLimits } from '../../src/host/kernel-limits.ts';

test('a low limit is raised, a higher one stays, and a failure names the command', async () => {
  await using directory = await temporaryDirectory('sysctl');
  const warnings: string[] = [];
  const raise = () => raiseKernelLimits({ warn: (_fields, text) => void warnings.push(text) }, directory.path);
  await raise();
  expect(warnings[0]).toContain('sysctl fs.inotify.max_user_instances=8192');
  const prefix = `${directory.path}/fs/inotify`;
  await mkdir(prefix, { recursive: true });
  await writeFile(`${prefix}/max_user_instances`, '128\n');
  await writeFile(`${prefix}/max_user_watches`, '999999\n');
  await raise();
  expect(await readFile(`${prefix}/max_user_instances`, 'utf8')).toBe('8192');
  expect(await readFile(`${prefix}/max_user_watches`, 'utf8')).toBe('999999\n');
});
