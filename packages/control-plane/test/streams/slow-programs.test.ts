import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { WebSocket } from 'ws';
import { acceptWebSocket } from '../../src/streams/web-socket.ts';

test('a client whose input is not read receives pongs until it disconnects', async () => {
  const ticks = new Set<() => void>();
  const timers = {
    every(_intervalMs: number, run: () => void) {
      ticks.add(run);
      return { [Symbol.dispose]: () => void ticks.delete(run) };
    },
  };
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const accepting = once(server, 'upgrade').then(([request, socket, head]) =>
    acceptWebSocket({ request, socket, head }, 'any', timers),
  );
  const client = new WebSocket(`ws://127.0.0.1:${(server.address() as AddressInfo).port}`, 'x');
  await once(client, 'open');
  const { socket } = await accepting;
  socket.pause();
  client.send('waits');
  const heard = once(client, 'pong');
  for (const tick of ticks) tick();
  await heard;
  const left = once(socket, 'close');
  client.terminate();
  socket.resume();
  await left;
  expect(ticks.size).toBe(0);
  server.close();
});
