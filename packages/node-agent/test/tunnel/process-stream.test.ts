import { duplexPair, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { FakeWorld } from '@berth/testing';
import { ChannelSocket, channel } from '@berth/wire';
import type Docker from 'dockerode';
import { expect, test } from 'vitest';
import { openDockerExec } from '../../src/engine/docker-process.ts';
import { serveProcess } from '../../src/tunnel/process-stream.ts';

/** Serves a command whose client sends `text` and leaves. `closed` lists the channels that the server closes before it ends the connection. */
async function serve(options: { readonly tty: boolean; readonly closed: readonly number[] }) {
  const [engineSide, agentSide] = duplexPair();
  const exec = { start: async () => agentSide, inspect: async () => ({ Running: false, ExitCode: 0 }) };
  const docker = { getContainer: () => ({ exec: async () => exec }) } as unknown as Docker;
  const request = { command: ['cat'], stdin: true, stdout: true, stderr: false, tty: options.tty };
  const command = await openDockerExec(docker, new FakeWorld(), 'c1', request);
  let isAbandoned = false;
  const abandon = async (): Promise<void> => {
    isAbandoned = true;
    engineSide.end();
  };
  const [near, far] = duplexPair();
  const server = new ChannelSocket(near);
  const served = serveProcess(new ChannelSocket(far), Promise.resolve({ ...command, abandon }));
  void server.send(channel.input, Buffer.from('text'));
  for (const number of options.closed) void server.send(channel.closed, Buffer.from([number]));
  server.end();
  const input = text(engineSide.iterator({ destroyOnReturn: false }));
  await Readable.from(server.messages).toArray();
  const received = await input;
  engineSide.end();
  await served;
  return { received, isAbandoned };
}

test('after an orderly close a command gets its input and is left to finish', async () => {
  const closed = [channel.input, channel.output];
  expect(await serve({ tty: false, closed })).toEqual({ received: 'text', isAbandoned: false });
});

test('a command with a terminal is hung up after an orderly close', async () => {
  const closed = [channel.input, channel.output];
  expect(await serve({ tty: true, closed })).toEqual({ received: 'text', isAbandoned: true });
});

test('a command whose client is lost after the end of its input is hung up', async () => {
  expect(await serve({ tty: false, closed: [channel.input] })).toEqual({ received: 'text', isAbandoned: true });
});

test('the last size of a terminal stays, even if the engine takes longer for an earlier one', async () => {
  const [engineSide, agentSide] = duplexPair();
  const started = Promise.withResolvers<void>();
  const widths: number[] = [];
  const exec = {
    start: async () => agentSide,
    inspect: async () => ({ Running: false, ExitCode: 0 }),
    async resize({ w }: { w: number }) {
      if (w === 80) await started.promise;
      widths.push(w);
    },
  };
  const docker = { getContainer: () => ({ exec: async () => exec }) } as unknown as Docker;
  const request = { command: ['sh'], stdin: true, stdout: true, stderr: false, tty: true };
  const [near, far] = duplexPair();
  const server = new ChannelSocket(near);
  const served = serveProcess(new ChannelSocket(far), openDockerExec(docker, new FakeWorld(), 'c1', request));
  for (const Width of [80, 100, 120])
    void server.send(channel.size, Buffer.from(JSON.stringify({ Width, Height: 24 })));
  void server.send(channel.input, Buffer.from('text'));
  engineSide.once('data', () => started.resolve());
  await expect.poll(() => widths).toEqual([80, 120]);
  engineSide.end();
  await Readable.from(server.messages).toArray();
  server.end();
  await served;
});
