import { once } from 'node:events';
import { setImmediate as turn } from 'node:timers/promises';
import { until } from '@berth/testing';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { openStreamHost, type StreamHost } from './stream-host.ts';

let host: StreamHost;
beforeEach(async () => {
  host = await openStreamHost();
});
afterEach(() => host[Symbol.asyncDispose]());

/** Opens a WebSocket with subprotocols, as client libraries do. */
function open(path: string, ...protocols: readonly string[]): WebSocket {
  const { address, admin, ca } = host.server;
  const url = `wss://127.0.0.1:${address.port}/api/v1/namespaces/default/pods/box/${path}`;
  return new WebSocket(url, [...protocols], { ca, ...admin });
}

/** The output of each channel, once the connection is closed. */
async function outputOf(socket: WebSocket): Promise<Readonly<Record<string, string>>> {
  const channels: Record<string, string> = {};
  socket.on('message', (data: Buffer, isBinary) => {
    const channel = isBinary ? String(data[0]) : String(data).charAt(0);
    const bytes = isBinary ? data.subarray(1) : Buffer.from(String(data).slice(1), 'base64');
    if (bytes.length > 0) channels[channel] = (channels[channel] ?? '') + bytes.toString();
  });
  await once(socket, 'close');
  return channels;
}

const script = `command=sh&command=-c&command=${encodeURIComponent('echo out; echo err >&2; exit 4')}&stdout=1&stderr=1`;

describe('exec by WebSocket', () => {
  test.each(['v5.channel.k8s.io', 'v4.channel.k8s.io', 'v4.base64.channel.k8s.io'])(
    'in %s ends with a Status that has the exit code',
    async (protocol) => {
      const { 3: status = '', ...outputs } = await outputOf(open(`exec?${script}`, protocol));
      expect(outputs).toEqual({ 1: 'out\n', 2: 'err\n' });
      expect(JSON.parse(status)).toMatchObject({ status: 'Failure', details: { causes: [{ message: '4' }] } });
    },
  );

  test.each([['channel.k8s.io'], ['base64.channel.k8s.io'], []])(
    'in the first version (%s) it ends with a plain error message',
    async (...protocols) => {
      expect(await outputOf(open(`exec?${script}`, ...protocols))).toEqual({
        1: 'out\n',
        2: 'err\n',
        3: 'command terminated with non-zero exit code: exit status 4',
      });
    },
  );

  test('from version 5 on, a client can close only stdin', async () => {
    const socket = open('exec?command=cat&stdin=true&stdout=true', 'v5.channel.k8s.io');
    const all = outputOf(socket);
    await once(socket, 'open');
    socket.send(Buffer.from('\0all of it'));
    socket.send(Buffer.from([255, 0]));
    expect(await all).toMatchObject({ 1: 'all of it', 3: expect.stringContaining('Success') });
  });

  test('the size of the terminal reaches the node', async () => {
    const socket = open('exec?command=cat&stdin=true&stdout=true&tty=true', 'v5.channel.k8s.io');
    await once(socket, 'open');
    socket.send(Buffer.from('\u0004{"Width":120,"Height":40}\n'));
    await until(() => host.node.sizes.length > 0, 0);
    expect(host.node.sizes).toEqual(['{"Width":120,"Height":40}']);
    socket.terminate();
  });

  test('a client that disconnects before its command runs causes no server error', async () => {
    const asked = Promise.withResolvers<AbortSignal>();
    host.node.reject = (signal) => {
      asked.resolve(signal);
      return once(signal, 'abort').then(() => Promise.reject(signal.reason));
    };
    const socket = open('exec?command=sleep&command=1000&stdout=true', 'v5.channel.k8s.io');
    socket.on('error', () => undefined);
    const signal = await asked.promise;
    socket.terminate();
    await until(() => signal.aborted, 0);
    await turn();
    expect(host.server.server.logged.filter((line) => line.includes('Internal error'))).toEqual([]);
  });

  test('the command of a lost client is terminated', async () => {
    const socket = open('exec?command=sleep&command=1000&stdout=true', 'v5.channel.k8s.io');
    await once(socket, 'open');
    expect(host.node.open).toBe(1);
    socket.terminate();
    await until(() => host.node.open === 0, 0);
  });

  test.each([
    ['no command', 'exec?stdout=true', 'you must specify at least 1 command for the container'],
    ['no stream', 'exec?command=ls&stdout=false', 'you must specify at least one of stdin, stdout, stderr'],
    ['an unknown container', 'exec?command=ls&container=x', 'container x is not valid for pod box'],
  ])('with %s is rejected before anything runs', async (_what, path, message) => {
    const socket = open(path, 'v5.channel.k8s.io');
    socket.on('error', () => undefined);
    const [, answer] = await once(socket, 'unexpected-response');
    expect(answer.statusCode).toBe(400);
    expect(String(Buffer.concat(await answer.toArray()))).toContain(message);
    expect(host.node.asked).toEqual([]);
  });

  test('without an upgrade is rejected with the reason', async () => {
    const { call } = host.server.server;
    const { code, json } = await call('GET', `/api/v1/namespaces/default/pods/box/exec?${script}`);
    expect([code, json.message]).toEqual([400, 'Upgrade request required']);
  });
});

test('a user with get but without create on pods/exec connects with a warning', async () => {
  const warning = async (): Promise<unknown> => {
    const socket = open(`exec?${script}`, 'v5.channel.k8s.io');
    const [[response], output] = await Promise.all([once(socket, 'upgrade'), outputOf(socket)]);
    expect(output[1]).toBe('out\n');
    return response.headers.warning;
  };
  expect(await warning()).toBeUndefined();
  await host[Symbol.asyncDispose]();
  host = await openStreamHost({ authorize: async (_user, { verb }) => ({ allowed: verb !== 'create' }) });
  expect(await warning()).toContain('also requires create');
});
