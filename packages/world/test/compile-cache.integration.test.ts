import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from 'vitest';

const source = fileURLToPath(new URL('../src/compile-cache.ts', import.meta.url));

/**
 * The program is killed externally after its first timers have fired, because Node shuts down cleanly on a SIGKILL to
 * itself.
 */
const program = (use: string): string => `
  const { scheduleCompileCacheFlush } = await import(process.argv[1]);
  ${use};
  const { execFileSync } = await import('node:child_process');
  setTimeout(() => execFileSync('kill', ['-KILL', String(process.pid)]), 50);
`;

let directory = '';
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'berth-compiled-code-'));
});
afterEach(() => rmSync(directory, { recursive: true }));

function kept(use: string, cache = join(directory, 'cache')): number {
  const env = { ...process.env, NODE_COMPILE_CACHE: cache };
  const { signal, status } = spawnSync(process.execPath, ['--input-type=module', '-e', program(use), source], { env });
  expect({ signal, status }).toEqual({ signal: 'SIGKILL', status: null });
  return existsSync(cache)
    ? readdirSync(cache, { recursive: true, withFileTypes: true }).filter((e) => e.isFile()).length
    : 0;
}

test('the compile cache of a killed process is available to the next one', () => {
  expect(kept('scheduleCompileCacheFlush(0)')).toBeGreaterThan(0);
});

test('without the call, a killed process leaves no cache', () => {
  expect(kept('')).toBe(0);
});

test('the timer does not keep the process alive', () => {
  const lasting = `(await import(process.argv[1])).scheduleCompileCacheFlush(3_600_000)`;
  const run = spawnSync(process.execPath, ['--input-type=module', '-e', lasting, source], { timeout: 30_000 });
  expect(run.status).toBe(0);
});
