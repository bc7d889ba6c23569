import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { freePort } from '@berth/testing';
import { realWorld } from '@berth/world';
import { afterAll, expect, test } from 'vitest';
import { checkHost } from '../src/stack/host-check.ts';
import { webClient } from '../src/stack/web-client.ts';

const requested: string[] = [];
const server = createServer(({ headers: { host = '' }, socket }, response) => {
  const [name = ''] = host.split('.');
  const isFirst = !requested.includes(name);
  requested.push(name);
  const location = { www: urlOf('shop'), loop: urlOf('loop'), login: '/login', away: urlOf('foreign') }[name];
  const status = { broken: 500, closed: 401, late: isFirst ? 503 : 200 }[name] ?? 200;
  if (name === 'reset') socket.destroy();
  else response.writeHead(location ? 308 : status, location ? { location } : {}).end();
}).listen(0, '127.0.0.1');
await once(server, 'listening');
afterAll(() => server[Symbol.asyncDispose]());

function urlOf(name: string): string {
  return `http://${name}.test:${(server.address() as AddressInfo).port}/`;
}

async function check(start: string, addresses = ['127.0.0.1'], web = webClient) {
  const hosts = new Set(['shop.test', 'loop.test', 'login.test']);
  const { url, warnings } = await checkHost(new URL(start), { web, world: realWorld, addresses, hosts, logs: 'logs' });
  return [url?.href, ...warnings];
}

test.concurrent.each([
  ['www', 'shop'],
  ['login', 'login'],
  ['away', 'away'],
  ['closed', 'closed'],
  ['late', 'late'],
])('the host %s ends at %s', async (start, end) => {
  expect(await check(urlOf(start))).toEqual([urlOf(end)]);
  expect(requested).not.toContain('foreign');
});

test.concurrent.each([
  ['broken', 'answers with the status 500; see `logs`'],
  ['loop', 'it redirects to itself'],
  ['reset', 'does not answer (ECONNRESET)'],
])('the host %s is not reported as available', async (name, cause) => {
  expect(await check(urlOf(name))).toEqual([undefined, expect.stringContaining(cause)]);
});

test.concurrent('a closed port is named, unless another address of the proxy answers', async () => {
  const port = await freePort();
  expect(await check(`http://shop.test:${port}/`)).toEqual([
    undefined,
    expect.stringContaining(`cannot connect to port ${port} of 127.0.0.1`),
  ]);
  expect(await check(urlOf('shop'), ['127.0.0.2', '127.0.0.1'])).toEqual([urlOf('shop')]);
});

test.concurrent('a name without a DNS record causes a warning although the proxy answers', async () => {
  expect(await check(urlOf('shop'), undefined, { ...webClient, resolve: async () => [] })).toEqual([
    urlOf('shop'),
    expect.stringContaining('shop.test has no DNS record'),
  ]);
});
