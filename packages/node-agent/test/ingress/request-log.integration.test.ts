// Requires: root, haproxy

import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, statfsSync, statSync } from 'node:fs';
import { Agent, createServer, type ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import type { ProxyRoute, RouteFilter } from '@berth/api';
import type { RequestRecord } from '@berth/api/requests';
import { freePorts, until } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { LoggingLab } from '../../../../test/support/node-agent/logging-lab.ts';
import {
  type Entries,
  echoing,
  endpoints,
  filtered,
  host,
  prefix,
  route,
  site,
} from '../../../../test/support/node-agent/proxy-lab.ts';
import { loggedNamespace } from '../../../../test/support/node-agent/recording-node.ts';
import { HostCommands } from '../../src/host/host-commands.ts';
import { heldOf, holding } from './held-lab.ts';

const ann = { name: 'ann', hash: '{SHA}5en6G6MezRroT3XKqkdPOmY/BfQ=' };
const password: RouteFilter = { type: 'basicAuth', realm: 'shop', users: [ann] };
const unrouted = { namespaceUid: undefined };
const acting = (action: ProxyRoute['action']): ProxyRoute => route('a', { action });

let lab: LoggingLab;
let entries: Entries;
let port: number;

beforeAll(async () => {
  lab = await LoggingLab.open();
  const { proxy } = lab;
  port = await proxy.listen(createServer((request, response) => request.resume().on('end', () => response.end('ok'))));
  const guard = { type: 'service', service: { namespace: 'shop', name: 'guard', port: 80 } } as const;
  entries = {
    a: endpoints('a', [port]),
    // Nothing listens there. With two endpoints, HAProxy does not pause between its attempts.
    dead: endpoints('dead', await freePorts(2)),
    ...(await proxy.service('guard', (_request, response) => response.writeHead(401).end())),
    ...(await proxy.service('broken', ({ socket }) => socket.end('nonsense\r\n\r\n'))),
    ...(await proxy.service('silent', () => undefined)),
    ...(await proxy.service('failing', (_request, response) => response.writeHead(503).end())),
    ...(await proxy.service('echo')),
    ...site('shop.test', route('a')),
    ...['echo', 'dead', 'broken', 'failing', 'empty'].reduce(
      (all, name) => Object.assign(all, site(`${name}.test`, route(name))),
      {},
    ),
    ...site('silent.test', route('silent', { timeoutMs: 50 })),
    ...site('part.test', route('a'), '/part'),
    ...site('moved.test', acting({ type: 'redirect', status: 301, host: 'shop.test' })),
    ...site('closed.test', acting({ type: 'respond', status: 503 })),
    ...site('faulty.test', route('a', { timeoutMs: -1 })),
    ...site('guarded-empty.test', route('empty', { filters: [{ type: 'sources', allow: ['127.0.0.0/8'] }] })),
    ...filtered('password.test', password),
    ...filtered('guard.test', { type: 'forwardAuth', url: 'http://guard/', destination: guard }),
    ...filtered('source.test', { type: 'sources', allow: ['192.0.2.0/24'] }),
    ...filtered('rate.test', { type: 'rateLimit', requests: 1, periodMs: 3_600_000, burst: 1, status: 503 }),
    ...filtered('https.test', { type: 'redirectScheme', scheme: 'https', status: 308 }),
    ...filtered('body.test', { type: 'bodyLimit', bytesMax: 1000 }),
    ...filtered('both.test', password, { type: 'bodyLimit', bytesMax: 1000 }),
    ...filtered('rewritten.test', { type: 'stripPrefix', prefixes: ['/api'] }),
    ...host('*.any.test', [prefix('/', 'route-shop.test')]),
    token: { kind: 'challenge', token: 'token', keyAuthorization: 'token.key' },
  };
  await lab.serve(entries);
  await proxy.get('rate.test', '/');
});

afterAll(() => lab[Symbol.asyncDispose]());

/** The records that the work adds. A last request shows that HAProxy has written the earlier lines. */
async function recordsOf(work: () => Promise<unknown>, scope = {}): Promise<readonly RequestRecord[]> {
  const afterId = (await lab.ask({ limit: 0 })).endId;
  await work();
  await lab.proxy.get('shop.test', '/last');
  await until(async () => (await lab.records({ afterId })).some(({ path }) => path === '/last'));
  return (await lab.records({ afterId, ...scope })).filter(({ path }) => path !== '/last');
}

async function sendRaw(text: string): Promise<void> {
  const socket = connect(lab.proxy.httpPort, '127.0.0.1').on('error', () => undefined);
  socket.write(text, 'latin1');
  await once(socket.resume(), 'close');
}

test('a record has the request as the client sent it, and nothing of its query, cookies or credentials', async () => {
  const options = { headers: { cookie: 'session=SECRET' }, auth: 'SECRET:SECRET', localAddress: '127.0.0.7' };
  const records = await recordsOf(async () => {
    await lab.proxy.get('Rewritten.test:80', '/api/cart?token=SECRET', { ...options, method: 'POST', body: 'SECRET' });
    await lab.proxy.get('shop.test', '/page;jsessionid=SECRET');
    await sendRaw('GET http://a:SECRET@shop.test/full?SECRET HTTP/1.1\r\nhost: shop.test\r\nconnection: close\r\n\r\n');
    await sendRaw('GET /x?SECRET\x01 y z\r\n\r\n');
  });
  expect(records[0]).toEqual({
    time: expect.stringMatching(/^20.*\.\d{3}Z$/),
    id: expect.any(Number),
    client: '127.0.0.7',
    method: 'POST',
    host: 'rewritten.test',
    path: '/api/cart',
    status: 200,
    bytes: expect.toSatisfy((bytes) => bytes > 50),
    durationMs: expect.any(Number),
    latencyMs: expect.any(Number),
    route: 'Ingress/web',
    service: 'a',
    replica: `a-${port}`,
  });
  expect(records[1]?.path).toBe('/page');
  const master = await lab.proxy.haproxy.masterPid();
  expect(readFileSync(`/proc/${master}/fd/9`, 'latin1').replace(';jsessionid=SECRET', '')).not.toContain('SECRET');
  const files = readdirSync(lab.path, { recursive: true, encoding: 'utf8' }).map((name) => join(lab.path, name));
  const texts = files.filter((path) => statSync(path).isFile()).map((path) => readFileSync(path, 'utf8'));
  expect(texts.join()).toContain('/api/cart');
  expect(texts.join().toUpperCase()).not.toContain('SECRET');
});

test.each([
  ['empty.test', '/', 503, 'no-replica'],
  ['guarded-empty.test', '/', 503, 'no-replica'],
  ['dead.test', '/', 503, 'connection-failed'],
  ['broken.test', '/', 502, 'invalid-response'],
  ['silent.test', '/', 504, 'timeout'],
  ['failing.test', '/', 503, undefined],
  ['password.test', '/', 401, 'password'],
  ['guard.test', '/', 401, 'authentication'],
  ['source.test', '/', 403, 'source-range'],
  ['rate.test', '/', 503, 'rate-limit'],
  ['https.test', '/', 308, 'redirect'],
  ['moved.test', '/', 301, 'redirect'],
  ['closed.test', '/', 503, 'closed-route'],
  ['faulty.test', '/', 500, 'closed-route'],
  ['part.test', '/other', 404, 'no-route'],
  ['shop.test', '/a%00', 400, 'invalid-request'],
  ['shop.test', '/.well-known/acme-challenge/token', 200, 'acme-challenge'],
])('%s%s is recorded once, with %i and the reason %s', async (name, path, status, reason) => {
  const records = await recordsOf(() => lab.proxy.get(name, path));
  expect(records).toEqual([expect.objectContaining({ host: name, path, status, route: 'Ingress/web' })]);
  expect(records[0]?.reason).toBe(reason);
});

test('unknown hosts and malformed requests belong to no namespace', async () => {
  const work = async () => {
    await lab.proxy.get('unknown.test', '/wp-login.php');
    await sendRaw('\x16\x03\x01 nonsense\r\n\r\n');
  };
  expect(await recordsOf(work)).toEqual([]);
  expect(await recordsOf(work, unrouted)).toMatchObject([
    { host: 'unknown.test', path: '/wp-login.php', status: 404, reason: 'unknown-host' },
    { host: '', path: '', status: 400, reason: 'invalid-request' },
  ]);
});

test("a visitor's text becomes printable ASCII, and cannot forge a field or a line", async () => {
  const records = await recordsOf(async () => {
    await sendRaw('GET /<b>"\\ HTTP/1.1\r\nhost: shop.test\r\nconnection: close\r\n\r\n');
    await sendRaw('GET /odd HTTP/1.1\r\nhost: a\t"b\\\xe2\x80\xae c.any.test\r\nconnection: close\r\n\r\n');
    await lab.proxy.get('shop.test', `/${'long'.repeat(2000)}?SECRET`);
  });
  const { odd = [], others } = Object.groupBy(records, ({ path }) => (path === '/odd' ? 'odd' : 'others'));
  expect(others?.map(({ path }) => path)).toEqual(['/<b>%22%5C', expect.stringMatching(/^\/(?:long){127}lon$/)]);
  // HAProxy 3 refuses such a host itself.
  expect(odd.map(({ host }) => host).join()).toMatch(/^(?:a%09%22b%5C%E2%80%AE%20c\.any\.test)?$/);
  expect((await lab.ask()).lost).toBeUndefined();
});

test('a body that passes the proxy three times is recorded once, with the answer that the client got', async () => {
  const send = (name: string, length: number) =>
    lab.proxy.get(name, '/up', {
      method: 'POST',
      headers: { 'transfer-encoding': 'chunked' },
      body: 'a'.repeat(length),
    });
  const records = await recordsOf(async () => {
    expect((await send('body.test', 10)).headers).not.toHaveProperty('x-berth-outcome');
    await send('body.test', 5000);
    await send('both.test', 10);
  });
  expect(records.map(({ reason, replica, status }) => [status, reason ?? replica])).toEqual([
    [200, `a-${port}`],
    [413, 'body-size'],
    [401, 'password'],
  ]);
});

test('behind a trusted proxy, the client is the one that it names, and a setting shortens it', async () => {
  const http = { kind: 'frontend', port: 80, protocol: 'http', trustedProxies: ['127.0.0.2/32'] } as const;
  const send = async () => {
    for (const [localAddress, claimed] of [
      ['127.0.0.2', '10.0.0.1, 198.51.100.7'],
      ['127.0.0.2', '2001:db8:1:2::3'],
      ['127.0.0.3', '198.51.100.7'],
    ])
      await lab.proxy.get('shop.test', '/', { localAddress, headers: { 'x-forwarded-for': claimed } });
  };
  const clients = async () => (await recordsOf(send)).map(({ client }) => client);
  await lab.serve({ ...entries, http });
  expect(await clients()).toEqual(['198.51.100.7', '2001:db8:1:2::3', '127.0.0.3']);
  await lab.serve({ ...entries, http, '+requests': { kind: 'requestLog', isOff: false, shortensClients: true } });
  expect(await clients()).toEqual(['198.51.100.0', '2001:db8:1::', '127.0.0.0']);
  const afterId = (await lab.ask()).endId;
  await lab.serve({ ...entries, '+requests': { kind: 'requestLog', isOff: true, shortensClients: false } });
  const spool = `/proc/${await lab.proxy.haproxy.masterPid()}/fd/9`;
  await send();
  await lab.serve(entries);
  expect(await lab.records({ afterId })).toEqual([]);
  expect(readFileSync(spool, 'latin1').split('198.51.100.7').length).toBe(3);
});

test('held, passed-on and long requests are recorded once across reloads and restarts of the agent', async () => {
  const { proxy } = lab;
  const open = Promise.withResolvers<ServerResponse>();
  const base = {
    ...entries,
    ...site('held.test', route('held')),
    ...site('long.test', route('long')),
    ...(await proxy.service('long', (_request, response) => open.resolve(response))),
    '+requests/shop': loggedNamespace('shop', {
      stacks: { 'Ingress/web': 'shop' },
      releases: [{ stack: 'shop', release: 4, beganMs: 0, hasServed: true }],
    }),
  };
  // The name of each backend changes with these routes.
  const changed = (number: number): Entries => ({ ...base, ...site(`a${number}.test`, route('a')) });
  await lab.serve({ ...base, ...holding('held') });
  const keepsIdle = await proxy.haproxy.accepts('option idle-close-on-response');
  const records = await recordsOf(async () => {
    const agent = new Agent({ keepAlive: keepsIdle });
    await proxy.get('shop.test', '/first', { agent });
    const waiting = [proxy.get('held.test', '/held', { localAddress: '127.0.0.9' }), proxy.get('long.test', '/long')];
    await until(() => heldOf(proxy, 'held') === 1);
    await lab.serve({ ...changed(1), ...holding('held') });
    await proxy.get('shop.test', '/passed-on', { agent, localAddress: undefined });
    agent.destroy();
    await lab.restartAgent();
    await proxy.get('shop.test', '/without-agent');
    await lab.serve({ ...changed(2), ...holding('held', [port]) });
    expect((await waiting[0])?.headers).not.toHaveProperty('x-berth-outcome');
    await lab.restartAgent();
    (await open.promise).end();
    await waiting[1];
    await lab.serve({ ...changed(2), ...holding('held', [port]) });
  });
  expect(records.map(({ path }) => path).sort()).toEqual(['/first', '/held', '/long', '/passed-on', '/without-agent']);
  const held = { host: 'held.test', client: '127.0.0.9', service: 'held', replica: `held-${port}`, status: 200 };
  expect(records).toContainEqual(expect.objectContaining({ ...held, release: 4 }));
  expect(records).toContainEqual(expect.objectContaining({ path: '/long', service: 'long', release: 4 }));
  expect((await lab.ask()).lost).toBeUndefined();
});

test('a proxy that an earlier agent has started gets its log without failing a request or a stream', async () => {
  await using own = await LoggingLab.open();
  const { proxy } = own;
  const open = Promise.withResolvers<ServerResponse>();
  const routes = {
    ...site('shop.test', route('a')),
    ...(await proxy.service('a', (request, response) =>
      request.url === '/stream' ? open.resolve(response) : echoing('a')(request, response),
    )),
  };
  await proxy.serve(routes);
  const earlier = await proxy.haproxy.masterPid();
  const stream = proxy.get('shop.test', '/stream');
  await open.promise;
  let isDone = false;
  const load = Array.from({ length: 4 }, async () => {
    for (let count = 0; !isDone; count += 1) await proxy.echo('shop.test', `/load/${count}`);
  });
  await own.restartAgent();
  await own.serve(routes).finally(() => {
    isDone = true;
  });
  await Promise.all(load);
  expect(await proxy.haproxy.masterPid()).not.toBe(earlier);
  await own.serve({ ...routes, ...site('other.test', route('a')) });
  await proxy.echo('other.test', '/logged');
  await until(async () => (await own.records({ filter: { path: '/logged' } })).length === 1);
  (await open.promise).end('complete');
  expect((await stream).body).toBe('complete');
  await until(() => !existsSync(`/proc/${earlier}/fd/0`));
  expect(proxy.warnings).toEqual([]);
});

test('the log continues after a crash of the proxy', async () => {
  const records = await recordsOf(async () => {
    await lab.proxy.get('shop.test', '/before');
    await until(async () => (await lab.records({ filter: { path: '/before' } })).length > 0);
    await lab.proxy.haproxy.remove();
    await lab.serve(entries);
    await lab.proxy.get('shop.test', '/after');
  });
  expect(records.map(({ path }) => path)).toEqual(['/before', '/after']);
});

test('while the agent is away and the spool is full, the proxy answers, and the lost records are counted', async () => {
  const spool = `/proc/${await lab.proxy.haproxy.masterPid()}/fd/9`;
  const allocate = (...flags: string[]) =>
    new HostCommands(undefined).run('fallocate', [...flags, '--offset', '1G', spool]);
  const records = await recordsOf(async () => {
    await lab.restartAgent();
    const { bavail, bsize } = statfsSync(spool);
    await allocate('--keep-size', '--length', `${bavail * bsize}`);
    for (let count = 0; count < 100; count += 1) await lab.proxy.echo('echo.test', `/${'long'.repeat(200)}`);
    await allocate('--punch-hole', '--length', '1G');
    // A line that was cut short spoils the next one.
    await lab.proxy.echo('echo.test', '/next');
    await lab.serve(entries);
  });
  expect(records.length).toBeLessThan(100);
  await until(async () => (await lab.ask()).lost?.count === 101 - records.length);
});

test('the agent frees the part of the spool that it has stored', async () => {
  const spool = `/proc/${await lab.proxy.haproxy.masterPid()}/fd/9`;
  const request = `GET /${'long'.repeat(240)} HTTP/1.1\r\nhost: unknown.test\r\n`;
  await sendRaw(`${Array(1200).fill(request).join('\r\n')}connection: close\r\n\r\n`);
  // A change of the table makes the agent save its place.
  await lab.serve({ ...entries, '+requests/blog': loggedNamespace('blog') });
  await until(() => statSync(spool).size > 2 ** 20 && statSync(spool).blocks * 512 < 2 ** 18);
});
