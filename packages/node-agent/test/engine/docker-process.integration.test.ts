import { PassThrough } from 'node:stream';
import { FakeWorld } from '@berth/testing';
import type Docker from 'dockerode';
import { expect, test, vi } from 'vitest';
import { openDockerExec } from '../../src/engine/docker-process.ts';

test('a command that starts minutes after its client disconnected still gets a hangup', async () => {
  const world = new FakeWorld();
  const state = { Pid: 0, ExitCode: null as number | null, Running: true };
  const exec = { start: async () => new PassThrough(), inspect: async () => state };
  const docker = { getContainer: () => ({ exec: async () => exec }) } as unknown as Docker;
  const request = { command: ['sh'], stdin: true, stdout: true, stderr: false, tty: true };
  const end = vi.fn(() => new Promise<void>(() => undefined));
  const command = await openDockerExec(docker, world, 'c1', request, end);
  const abandoned = command.abandon();
  await world.advance(600_000);
  state.Pid = 7;
  await world.advance(5_000);
  expect(end.mock.calls).toEqual([[7, 'c1', 'hangUp']]);
  // The connection is closed even if a process is left.
  await world.advance(30_000);
  await abandoned;
});

/** As the engine frames it: the number of the stream, three zeros, the length. */
function frame(stream: 1 | 2, text: string): Buffer {
  const header = Buffer.from([stream, 0, 0, 0, 0, 0, 0, text.length]);
  return Buffer.concat([header, Buffer.from(text)]);
}

test.each([1, 3, 8, 9, 1000])(
  'output that arrives in chunks of %i bytes is forwarded in order, with adjacent frames of one stream merged',
  async (size) => {
    const exec = { start: async () => output };
    const output = new PassThrough({ readableHighWaterMark: 1 });
    const docker = { getContainer: () => ({ exec: async () => exec }) } as unknown as Docker;
    const request = { command: ['sh'], stdin: false, stdout: true, stderr: true, tty: false };
    const command = await openDockerExec(docker, new FakeWorld(), '/', request);
    const all = Buffer.concat([frame(1, 'one '), frame(1, 'two '), frame(2, 'oops'), frame(1, 'three')]);
    const pieces = Array.from({ length: Math.ceil(all.length / size) }, (_, at) =>
      all.subarray(at * size, (at + 1) * size),
    );
    const writing = (async () => {
      for (const piece of pieces) await new Promise((resolve) => output.write(Buffer.from(piece), resolve));
      output.end();
    })();
    const said: string[] = [];
    for await (const { bytes, stream } of command.output) said.push(`${stream}: ${Buffer.from(bytes)}`);
    await writing;
    const joined = said.reduce<string[]>((lines, line) => {
      const [stream = '', text = ''] = line.split(': ');
      if (lines.at(-1)?.startsWith(stream) === true) lines.push(`${lines.pop()}${text}`);
      else lines.push(line);
      return lines;
    }, []);
    expect(joined).toEqual(['stdout: one two ', 'stderr: oops', 'stdout: three']);
    if (size >= all.length) expect(said).toEqual(joined);
  },
);
