import { PassThrough } from 'node:stream';
import { FakeWorld } from '@berth/testing';
import type Docker from 'dockerode';
import { expect, test, vi } from 'vitest';
import { runDockerExec } from '../../src/engine/docker-exec.ts';

/** An engine that is slow to start a command, which then runs until it is killed. */
function busyEngine() {
  const world = new FakeWorld();
  const stream = new PassThrough();
  const state = { Pid: 0, ExitCode: null as number | null, Running: true };
  const exec = { start: async () => stream, inspect: async () => state };
  const docker = { getContainer: () => ({ exec: async () => exec }) } as unknown as Docker;
  const request = { command: ['probe'], timeoutMs: 1_000, outputBytesMax: 100, onStart: vi.fn() };
  return { onStart: request.onStart, world, stream, state, result: runDockerExec(docker, world, 'c1', request) };
}

test('the time that the engine takes to start a command does not count towards its timeout', async () => {
  const { result, state, stream, world } = busyEngine();
  await world.advance(20_000);
  // The process belongs to no container, so nothing is killed.
  state.Pid = 2 ** 30;
  await world.advance(900);
  Object.assign(state, { Running: false, ExitCode: 0 });
  stream.end();
  expect(await result).toEqual({ kind: 'exited', exitCode: 0, output: '' });
});

test('a start is reported only when the engine has a process, even after the command was given up', async () => {
  const { onStart, result, state, world } = busyEngine();
  await world.advance(600_000);
  await result;
  expect(onStart).not.toHaveBeenCalled();
  state.Pid = 2 ** 30;
  await world.advance(2_000);
  expect(onStart).toHaveBeenCalledOnce();
});

test.each([
  { what: 'a started command times out on schedule', begins: true, waitMs: 1_000 },
  { what: 'a command that never starts times out eventually', begins: false, waitMs: 100_000 },
])('$what', async ({ begins, waitMs }) => {
  const { result, state, world } = busyEngine();
  if (begins) state.Pid = 2 ** 30;
  await world.advance(waitMs);
  expect((await result).kind).toBe('timed-out');
});
