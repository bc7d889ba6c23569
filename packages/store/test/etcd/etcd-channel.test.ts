import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { connectingMsMax } from '@berth/wire';
import { realWorld } from '@berth/world';
import { expect, onTestFinished, test } from 'vitest';
import { EtcdChannel } from '../../src/etcd/etcd-channel.ts';

test('a connection attempt that gets no answer is replaced, and its writes are known to be unsent', async () => {
  const sockets: Socket[] = [];
  const silent = createServer((socket) => sockets.push(socket)).listen(0, '127.0.0.1');
  await once(silent, 'listening');
  let nowMs = 0;
  const world = { ...realWorld, clock: { wallMs: () => Date.now(), monotonicMs: () => nowMs } };
  const endpoints = [`127.0.0.1:${(silent.address() as AddressInfo).port}`] as const;
  const channel = new EtcdChannel(world, { endpoints, requestTimeoutMs: 600_000 }, async () => false);
  onTestFinished(() => {
    channel.close();
    for (const socket of sockets) socket.destroy();
    silent.close();
  });
  const write = () => channel.compact(1).catch((error: unknown) => error);
  void write();
  await expect.poll(() => sockets.length).toBe(1);
  const waiting = write();
  nowMs += connectingMsMax;
  void write();
  await expect.poll(() => sockets.length).toBe(2);
  expect(await waiting).toMatchObject({ code: 'unavailable' });
});
