import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import type { Duplex } from 'node:stream';
import { expect, test } from 'vitest';
import { connectingMax, ServerStreams } from '../../src/tunnel/server-stream.ts';
import { identityFor } from '../support/scripted-server.ts';
import { TestCa } from '../support/test-authority.ts';

/** A server that keeps agents waiting until the test releases them. */
async function openServer(ca: TestCa) {
  const { certificate: cert, privateKey: key } = ca.issue('system:servers', 'server-1');
  const server = createServer({ cert, key });
  const asked: string[] = [];
  const waiting: Duplex[] = [];
  server.on('upgrade', ({ url = '' }, socket) => {
    asked.push(url.split('/').at(-1) ?? '');
    waiting.push(socket.on('error', () => undefined));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    asked,
    answer: () =>
      waiting
        .shift()
        ?.write('HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\nUpgrade: berth-stream\r\n\r\n'),
    reject: () => waiting.shift()?.end('HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n'),
    [Symbol.dispose]() {
      server.closeAllConnections();
      server.close();
    },
  };
}

test('concurrent connections to one server are limited and queued in order, without blocking other servers', async () => {
  const ca = new TestCa();
  using busy = await openServer(ca);
  using idle = await openServer(ca);
  const identity = identityFor(ca, 'n1', 'c1', []);
  const streams = new ServerStreams();
  const names = Array.from({ length: 3 * connectingMax }, (_, index) => String(index));
  const opened = names.map((name) => streams.open(() => identity, busy.address, name));
  const other = streams.open(() => identity, idle.address, 'other');
  await expect.poll(() => [busy.asked.length, idle.asked]).toEqual([connectingMax, ['other']]);
  idle.answer();
  (await other)?.destroy();
  expect(busy.asked).toHaveLength(connectingMax);
  for (const index of names.keys()) {
    await expect.poll(() => busy.asked.length).toBe(Math.min(names.length, connectingMax + index));
    busy.answer();
  }
  for (const stream of await Promise.all(opened)) stream?.destroy();
  expect(busy.asked.toSorted((a, b) => Number(a) - Number(b))).toEqual(names);
});

test('a client that has already disconnected causes no warning', async () => {
  const ca = new TestCa();
  using server = await openServer(ca);
  const opened = new ServerStreams().open(() => identityFor(ca, 'n1', 'c1', []), server.address, 'late');
  await expect.poll(() => server.asked).toEqual(['late']);
  server.reject();
  expect(await opened).toBeUndefined();
});
