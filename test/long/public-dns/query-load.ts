// Sends 20,000 queries per second for 30 s to the name server in its argument. The host must own 198.18.0.0/16.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { dice } from '../../../packages/testing/src/dice.ts';

const [queriesPerMs, total] = [20, 600_000];
const query = Buffer.from('\0\x01\0\0\0\x01\0\0\0\0\0\0\x04shop\x04apps\x04test\0\0\x01\0\x01', 'latin1');
const [roll, server = '127.0.0.1'] = [dice(1), process.argv[2]];
let answered = 0;

// With this many prefixes, the rate limit spares the name server no work.
const sockets = Array.from({ length: 200 }, (_, at) =>
  createSocket('udp4', () => void answered++).bind(0, `198.18.${at}.1`),
);
await Promise.all(sockets.map((socket) => once(socket, 'listening')));

const startMs = performance.now();
for (let sent = 0; sent < total; await pause(1))
  for (const due = Math.min((performance.now() - startMs) * queriesPerMs, sent + 2_000); sent < due; sent += 1) {
    const message = roll(4) > 0 ? query : query.with(roll(query.length), roll(256)).subarray(0, 1 + roll(60));
    sockets[sent % sockets.length]?.send(message, 53, server);
  }
process.stdout.write(JSON.stringify({ answered, tookMs: performance.now() - startMs }));
await pause(1);
for (const socket of sockets) socket.close();
