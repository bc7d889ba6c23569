import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { isHostShutdown } from '../src/host/host-shutdown.ts';
import { lockEvictions } from '../src/node-protection.ts';

async function temporaryDirectory(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'node-protection-'));
  onTestFinished(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

test('SIGTERM is a shutdown only while systemd is stopping the host', async () => {
  const directory = await temporaryDirectory();
  for (const state of ['stopping', 'degraded'])
    await writeFile(join(directory, state), `#!/bin/sh\necho ${state}\nexit 1\n`, { mode: 0o755 });
  expect(await isHostShutdown('SIGTERM', join(directory, 'stopping'))).toBe(true);
  expect(await isHostShutdown('SIGTERM', join(directory, 'degraded'))).toBe(false);
  expect(await isHostShutdown('SIGTERM', join(directory, 'missing'))).toBe(false);
  expect(await isHostShutdown('SIGINT', join(directory, 'stopping'))).toBe(false);
  expect(await isHostShutdown('SIGPWR', join(directory, 'missing'))).toBe(true);
});

test('agents with neighboring data directories share the eviction lock, which leaves no file', async () => {
  const directory = await temporaryDirectory();
  {
    using first = await lockEvictions(join(directory, 'node-1'));
    expect(first).toBeDefined();
    expect(await lockEvictions(join(directory, 'node-2'))).toBeUndefined();
  }
  expect(await readdir(directory)).toEqual([]);
  using second = await lockEvictions(join(directory, 'node-2'));
  expect(second).toBeDefined();
});
