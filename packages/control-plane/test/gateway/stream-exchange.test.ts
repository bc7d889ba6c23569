import { duplexPair } from 'node:stream';
import { FakeWorld } from '@berth/testing';
import { ChannelSocket, channel } from '@berth/wire';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { StreamExchange } from '../../src/gateway/stream-exchange.ts';

const never = new AbortController().signal;
const request = { kind: 'connect', podUid: 'u', port: 80 } as const;

test('clients keep waiting while their agent connects for others, and time out once it stops', async () => {
  const world = new FakeWorld();
  const exchange = new StreamExchange(world);
  const asked: string[] = [];
  const open = (): Promise<unknown> =>
    exchange.open('n1', request, never, async ({ tunnelId }) => void asked.push(tunnelId));
  const connect = (tunnelId: string | undefined): boolean =>
    exchange.accept(tunnelId ?? '', 'n1', () => {
      const [near, far] = duplexPair();
      void new ChannelSocket(far).send(channel.status, Buffer.from('{"status":"Success"}'));
      return near;
    });
  const [first, second, third] = [open(), open(), open()];
  const rejected = expect(third).rejects.toThrow('its agent did not connect to this server within 10 s');
  await world.advance(9_000);
  expect(connect(asked[0])).toBe(true);
  await world.advance(9_000);
  expect(connect(asked[1])).toBe(true);
  await Promise.all([first, second]);
  await world.advance(9_999);
  expect(world.waiting).toBe(1);
  await world.advance(1);
  await rejected;
  expect(connect(asked[2])).toBe(false);
});

test('a program that is slow to start does not time out', async () => {
  const exchange = new StreamExchange(realWorld);
  const opened = exchange.open('n1', request, never, async ({ tunnelId }) => {
    exchange.accept(tunnelId, 'n1', () => {
      const [near, far] = duplexPair();
      const agent = new ChannelSocket(far);
      void agent.send(channel.output, Buffer.alloc(0));
      void agent.send(channel.output, Buffer.alloc(0));
      void agent.send(channel.status, Buffer.from('{"status":"Success"}'));
      void agent.send(channel.output, Buffer.from('hello'));
      return near;
    });
  });
  for await (const { bytes } of (await opened).messages) {
    expect(bytes.toString()).toBe('hello');
    break;
  }
});
