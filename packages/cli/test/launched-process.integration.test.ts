import { readFileSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { isAlive, launch, processOf, signal, terminate } from '../src/machine/launched-process.ts';
import { waitFor } from '../src/machine/waiting.ts';

let directory: string;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'berth-launch-'));
});
afterAll(() => rm(directory, { recursive: true, force: true }));

const script = (name: string, text: string) => ({
  program: 'sh',
  args: ['-c', text],
  logFile: join(directory, `${name}.log`),
});
const graceMs = 10_000;

/** Waits until the process has printed something, which shows that its script is running. */
const printed = (name: string): Promise<string> =>
  waitFor(
    realWorld,
    { what: 'a line', timeoutMs: graceMs },
    async () => readFileSync(join(directory, `${name}.log`), 'utf8') || undefined,
  );

test('a launched process runs in the root directory and writes to its log', async () => {
  const launched = launch(script('stands', 'pwd; exec sleep 1000'));
  expect(await printed('stands')).toBe('/\n');
  expect(isAlive(launched)).toBe(true);
  expect(processOf(launched.pid)).toEqual(launched);
  await terminate(launched, graceMs, realWorld);
  expect(isAlive(launched)).toBe(false);
  expect(processOf(launched.pid)).toBeUndefined();
});

test('a process that ignores SIGTERM is killed', async () => {
  const launched = launch(script('deaf', 'trap "" TERM; echo up; exec sleep 1000'));
  await printed('deaf');
  await terminate(launched, 50, realWorld);
  expect(isAlive(launched)).toBe(false);
});

test('a stopped process is resumed so that it can exit', async () => {
  const launched = launch(script('stopped', 'trap "echo ended; exit" TERM; echo up; while :; do sleep 0.01; done'));
  await printed('stopped');
  signal(launched, 'SIGSTOP');
  await terminate(launched, graceMs, realWorld);
  expect(readFileSync(join(directory, 'stopped.log'), 'utf8')).toContain('ended');
});

test('a reused PID or a PID from an earlier boot is not treated as our process', async () => {
  const launched = launch(script('other', 'exec sleep 1000'));
  for (const stale of [
    { ...launched, startTicks: launched.startTicks - 1 },
    { ...launched, bootId: 'earlier' },
  ]) {
    expect(isAlive(stale)).toBe(false);
    await terminate(stale, 0, realWorld);
  }
  expect(isAlive(launched)).toBe(true);
  await terminate(launched, graceMs, realWorld);
});

test('a program that does not exist is named', () => {
  expect(() => launch({ program: '/nowhere/berth', args: [], logFile: join(directory, 'none.log') })).toThrow(
    '/nowhere/berth could not be started',
  );
});

test('waitFor fails with the log of a process that has exited', async () => {
  const go = join(directory, 'go');
  const command = script('ends', `until [ -e ${go} ]; do sleep 0.01; done; echo no such port >&2; exit 1`);
  const launched = launch(command);
  writeFileSync(go, '');
  const processes = [{ launched, logFile: command.logFile }];
  const waiting = waitFor(realWorld, { what: 'it responds', timeoutMs: graceMs, processes }, async () => undefined);
  await expect(waiting).rejects.toThrow(
    `failed while waiting until it responds: the process exited; last lines of ${command.logFile}:\nno such port`,
  );
});

test("waitFor fails with the last error on timeout, and with the signal's reason on abort", async () => {
  const fail = async (): Promise<undefined> => {
    throw new Error('refused');
  };
  await expect(waitFor(realWorld, { what: 'it responds', timeoutMs: 0 }, fail)).rejects.toThrow(
    'timed out after 0 s waiting until it responds; last error: refused',
  );
  const signal = AbortSignal.abort(new Error('another part has failed'));
  await expect(waitFor(realWorld, { what: 'it responds', timeoutMs: graceMs, signal }, fail)).rejects.toThrow(
    'another part has failed',
  );
});
