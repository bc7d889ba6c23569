import { createSocket } from 'node:dgram';
import { Resolver } from 'node:dns/promises';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import type { Worker } from 'node:worker_threads';
import type { PublicDnsReport } from '@berth/api/ingress';
import { freePorts, until } from '@berth/testing';
import type { agentV1 } from '@berth/wire';
import { decode, encode } from 'dns-packet';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { exampleZone, loopbackNameServer, proxy } from '../../../../test/support/node-agent/example-zone.ts';
import { framed, readFramed } from '../../src/dns/dns-framing.ts';
import type { PublicNameServer } from '../../src/public-dns/name-server.ts';

const query = encode({ questions: [{ name: 'shop.apps.test', type: 'A' }] });
const resolver = new Resolver({ timeout: 500, tries: 2 });
const lookUp = (): Promise<string> => resolver.resolve4('shop.apps.test').then(String, ({ code }) => code);
let [port, proxyPort] = [0, 0];
let report: PublicDnsReport;
let server: PublicNameServer;

beforeEach(async () => {
  [port = 0, proxyPort = 0] = await freePorts(2);
  resolver.setServers([`127.0.0.1:${port}`]);
  report = {};
  server = loopbackNameServer({
    port,
    onReport(next) {
      report = next;
    },
  });
});
afterEach(() => server[Symbol.asyncDispose]());

/** The node a1 is behind NAT, and no proxy listens at its public address. */
function start(): Promise<void> {
  const proxies = [proxy('a1', '127.0.0.9', { internal: '127.0.0.1' }), proxy('b1', '127.0.0.2')];
  const nameServers = [{ node: 'a1', name: 'a1.ns.apps.test', addresses: ['127.0.0.9'] }];
  return server.apply(exampleZone({ proxies, nameServers, ports: [proxyPort] }));
}

test('the answers follow the checks of the proxies, and end with the zone', async () => {
  const own = createServer((socket) => socket.resume().end())
    .listen(proxyPort, '127.0.0.1')
    .unref();
  await using _other = createServer((socket) => socket.resume().end()).listen(proxyPort, '127.0.0.2');
  await start();
  await expect.poll(() => report).toEqual({ challenges: ['one', 'two'] });
  expect(await lookUp()).toBe('127.0.0.9');
  own.close();
  await until(async () => (await lookUp()) === '127.0.0.2', 100);
  await expect.poll(() => report.problem).toContain('proxy of the ready node a1 at 127.0.0.1');
  await server.apply(new Map());
  expect([await lookUp(), report]).toEqual(['ECONNREFUSED', {}]);
});

test('a site offers itself for a sleeping host only while it can reach the servers that wake it', async () => {
  let hasContact = true;
  const asleep = { namespace: 'default', name: 'web', ports: [] } as unknown as agentV1.ServiceEntry;
  server = loopbackNameServer({
    port,
    onReport: () => undefined,
    hasContact: () => hasContact,
    services: () => [asleep],
  });
  await using _own = createServer((socket) => socket.resume().end()).listen(proxyPort, '127.0.0.1');
  await using _other = createServer((socket) => socket.resume().end()).listen(proxyPort, '127.0.0.2');
  await start();
  await expect.poll(lookUp).toBe('127.0.0.9');
  hasContact = false;
  await expect.poll(lookUp).toBe('127.0.0.2');
});

test('a frozen proxy, whose kernel still accepts connections, is in no answer', async () => {
  await using _frozen = createServer((socket) => socket.resume()).listen(proxyPort, '127.0.0.1');
  await using _other = createServer((socket) => socket.on('data', () => socket.resetAndDestroy())).listen(
    proxyPort,
    '127.0.0.2',
  );
  await start();
  await until(() => report.challenges !== undefined);
  expect(await lookUp()).toBe('127.0.0.2');
});

test('a port in use is reported and taken when it is free, and a thread that dies is replaced', async () => {
  const started = once(process, 'worker');
  {
    await using taken = createSocket('udp4').bind(port, '127.0.0.1');
    await once(taken, 'listening');
    await start();
    await expect.poll(() => report.problem).toContain(`port ${port} at 127.0.0.1: another program uses the port`);
  }
  await expect.poll(lookUp).toBe('127.0.0.2');
  await ((await started)[0] as Worker).terminate();
  await expect.poll(lookUp).toBe('127.0.0.2');
});

test('a source over its limits is sent to TCP, and leaves connections for other sources', async () => {
  await start();
  await until(() => report.challenges !== undefined);
  await using udp = createSocket('udp4');
  let isTruncated = false;
  udp.on('message', (message) => {
    isTruncated ||= decode(message).flag_tc;
  });
  await until(() => {
    for (let count = 0; count < 50; count += 1) udp.send(query, port, '127.0.0.1');
    return isTruncated;
  });
  using sockets = new DisposableStack();
  const isAnswered = async (localAddress: string): Promise<boolean> => {
    const socket = sockets.adopt(connect({ host: '127.0.0.1', port, localAddress }), (each) => each.destroy());
    socket.write(framed(query));
    const first = await readFramed(socket)
      .next()
      .catch(() => undefined);
    return first?.done === false && decode(Buffer.from(first.value)).answers?.length === 1;
  };
  const results = await Promise.all(Array.from({ length: 140 }, () => isAnswered('127.0.0.1')));
  expect(results.filter(Boolean)).toHaveLength(128);
  expect(await isAnswered('127.0.1.1')).toBe(true);
});
