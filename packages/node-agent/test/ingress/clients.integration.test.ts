// Requires: haproxy, openssl

import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect, type Socket } from 'node:net';
import { createServer as createTlsServer } from 'node:tls';
import type { RouteAffinity } from '@berth/api';
import { freePorts } from '@berth/testing';
import { connectTls } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  type Entries,
  echoing,
  endpoints,
  filtered,
  host,
  ProxyLab,
  prefix,
  route,
  site,
  target,
} from '../../../../test/support/node-agent/proxy-lab.ts';

let lab: ProxyLab;
let entries: Entries;

const [cdn, balancer] = ['127.0.0.2', '127.0.0.3'];
const settings = {
  kind: 'frontend',
  trustedProxies: [cdn, '10.0.0.0/8'],
  proxyProtocolSources: [balancer],
  allowSources: ['127.0.0.1', '192.0.2.0/24', '2001:db8::/32'],
} as const;

beforeAll(async () => {
  lab = await ProxyLab.open();
  const fallback = await lab.certificate('default.test');
  const stream = createTlsServer({ cert: fallback.chainPem, key: fallback.keyPem }, (socket) =>
    socket.on('error', () => undefined),
  );
  entries = {
    ...(await lab.service('a')),
    http: { ...settings, port: 80, protocol: 'http' },
    tls: { ...settings, port: 443, protocol: 'tls', defaultCertificate: 'fallback' },
    fallback,
    ec: await lab.certificate('own.test'),
    rsa: await lab.certificate('own.test', 'rsa:2048'),
    own: { kind: 'tlsHost', frontend: 'tls', host: 'own.test', certificate: 'ec', otherCertificates: ['rsa'] },
    db: route('db'),
    pods: endpoints('db', [await lab.listen(stream)]),
    ...filtered('web.test', { type: 'sources', deny: ['192.0.2.66'] }),
    ...host('web.test', [prefix('/', 'route-web.test')], { frontend: 'tls' }),
    ...filtered('secure.test', { type: 'redirectScheme', scheme: 'https', status: 308 }),
  };
  await lab.serve(entries);
  expect(lab.warnings).toEqual([]);
});

afterAll(() => lab[Symbol.asyncDispose]());

test.each([
  [cdn, '192.0.2.9, 192.0.2.1, 10.0.0.1', '192.0.2.1'],
  [cdn, '192.0.2.1:4711', '192.0.2.1'],
  [cdn, '2001:db8::1', '2001:db8::1'],
  [cdn, '[2001:db8::1]:4711', '2001:db8::1'],
  ['127.0.0.1', '192.0.2.1', '127.0.0.1'],
  ['127.0.0.4', '192.0.2.1', 403],
  [cdn, '192.0.2.1, 198.51.100.1', 403],
  [cdn, '192.0.2.66', 403],
  [cdn, '192.0.2.1, unknown', 400],
  [cdn, '192.0.2.1", 198.51.100.1', 400],
  [cdn, `192.0.2.1${', 10.0.0.1'.repeat(8)}`, 400],
])('a request from %s for %s gives %s', async (localAddress, chain, expected) => {
  const { status, body } = await lab.get('web.test', '/', { localAddress, headers: { 'x-forwarded-for': chain } });
  expect(status === 200 ? JSON.parse(body).headers['x-forwarded-for'] : status).toBe(expected);
});

test('only a trusted proxy can report HTTPS, which ends the redirect', async () => {
  const headers = { 'x-forwarded-for': '192.0.2.1', 'x-forwarded-proto': 'https', 'x-request-id': 'abc' };
  expect((await lab.get('secure.test', '/', { headers })).status).toBe(308);
  expect((await lab.echo('secure.test', '/', { headers, localAddress: cdn })).headers).toMatchObject({
    ...headers,
    'x-forwarded-port': '443',
  });
});

test("an authentication request does not pass the frontend's source ranges", async () => {
  expect((await lab.get('web.test', '/', { headers: { 'x-berth-auth-request': '1' } })).status).toBe(403);
});

async function announced(port: number, client: string, localAddress = balancer): Promise<Socket> {
  const socket = connect({ host: '127.0.0.1', port, localAddress });
  await new Promise((resolve) => socket.write(`PROXY TCP4 ${client} 127.0.0.1 4711 80\r\n`, resolve));
  return socket;
}

const over = (socket: Socket) => ({ agent: undefined, createConnection: () => socket });

async function certificateFor(servername: string, more: object = {}) {
  const socket = connectTls({ host: '127.0.0.1', port: lab.tlsPort, servername, rejectUnauthorized: false, ...more });
  await once(socket, 'secureConnect');
  const { subject, bits } = socket.getPeerCertificate();
  socket.destroy();
  return [subject.CN, bits];
}

test('a name has the certificate that suits the client, or else the default one', async () => {
  expect(await certificateFor('own.test')).toEqual(['own.test', 256]);
  expect(await certificateFor('own.test', { sigalgs: 'RSA-PSS+SHA256:RSA+SHA256' })).toEqual(['own.test', 2048]);
  for (const name of ['other.test', '']) expect(await certificateFor(name)).toEqual(['default.test', 256]);
});

test('the PROXY protocol names the client of requests and TLS streams, but only from its sources', async () => {
  const clientOf = async (socket: Socket) => (await lab.echo('web.test', '/', over(socket))).headers['x-real-ip'];
  expect(await clientOf(await announced(lab.httpPort, '192.0.2.7'))).toBe('192.0.2.7');
  await expect(clientOf(await announced(lab.httpPort, '192.0.2.7', '127.0.0.1'))).rejects.toThrow();
  for (const more of [
    {},
    { stream: { kind: 'tlsHost', frontend: 'tls', host: 'db.test', route: 'db' } },
  ] as Entries[]) {
    await lab.serve({ ...entries, ...more });
    const socket = await announced(lab.tlsPort, '192.0.2.7');
    expect(await clientOf(connectTls({ socket, servername: 'web.test', rejectUnauthorized: false }))).toBe('192.0.2.7');
  }
  const stream = async (client: string) =>
    certificateFor('db.test', { socket: await announced(lab.tlsPort, client) }).then(
      () => 'open',
      () => 'closed',
    );
  await expect.poll(() => stream('198.51.100.1')).toBe('closed');
  expect(await stream('192.0.2.7')).toBe('open');
});

test('an HTTPRoute does not redirect a request that a trusted proxy received by HTTPS to its own URL', async () => {
  const source = { kind: 'HTTPRoute', namespace: 'shop', name: 'https' };
  const redirect = (more: object) =>
    route('a', { source, action: { type: 'redirect', status: 301, scheme: 'https', ...more } });
  const changes = { same: {}, named: { host: 'web.test' }, moved: { host: 'new.test' }, closed: { port: 8443 } };
  await lab.serve({
    ...entries,
    ...Object.fromEntries(Object.entries(changes).map(([name, more]) => [name, redirect(more)])),
    ...host(
      'web.test',
      Object.keys(changes).map((name) => prefix(`/${name}`, name)),
    ),
  });
  const statuses = (localAddress: string, scheme: string, client = '192.0.2.1') => {
    const options = { localAddress, headers: { 'x-forwarded-for': client, 'x-forwarded-proto': scheme } };
    return Promise.all(
      Object.keys(changes).map(async (name) => (await lab.get('web.test', `/${name}`, options)).status),
    );
  };
  expect(await statuses(cdn, 'https')).toEqual([200, 200, 301, 404]);
  expect(await statuses(cdn, 'https', '192.0.2.66')).toEqual([403, 403, 301, 404]);
  expect([...(await statuses(cdn, 'http')), ...(await statuses('127.0.0.1', 'https'))]).toEqual(Array(8).fill(301));
});

test.each(['*.shop.test', '*'])('%s does not serve a host that has no usable certificate', async (wildcard) => {
  const onTls = (name: string, more = {}): Entries => ({
    [name]: { kind: 'tlsHost', frontend: 'tls', host: name, ...more },
    ...host(name, [prefix('/', 'route-web.test')], { frontend: 'tls' }),
  });
  await lab.serve({
    ...entries,
    ...onTls(wildcard, { certificate: 'ec' }),
    ...onTls('plain.shop.test'),
    ...onTls('faulty.shop.test', { certificate: 'missing' }),
  });
  await expect.poll(() => certificateFor('free.shop.test')).toEqual(['own.test', 256]);
  for (const name of ['plain', 'faulty']) await expect(certificateFor(`${name}.shop.test`)).rejects.toThrow();
});

test.each<RouteAffinity>([
  { type: 'cookie', name: 'route', maxAgeSeconds: 60, httpOnly: true, sameSite: 'Lax' },
  { type: 'clientAddress' },
  { type: 'hash', key: '$arg_user' },
])('$type affinity chooses the same pod, whether it was added at runtime or by a reload', async (affinity) => {
  const ports = await Promise.all([...'abc'].map((name) => lab.listen(createServer(echoing(name)))));
  const sticky = site('sticky.test', route('sticky', { affinity }));
  const cookies: string[] = [];
  const visit = async (user: number): Promise<string> => {
    const options = { localAddress: `127.0.1.${user + 1}`, headers: { cookie: cookies[user]?.split(';')[0] ?? '' } };
    const { headers, body } = await lab.get('sticky.test', `/?user=${user}`, options);
    cookies[user] ??= headers['set-cookie']?.[0] ?? '';
    return JSON.parse(body).name;
  };
  const visits = () => Promise.all(Array.from({ length: 30 }, (_, user) => visit(user)));
  await lab.serve({ ...sticky, pods: endpoints('sticky', []) });
  const worker = await lab.haproxy.worker();
  await lab.serve({ ...sticky, pods: endpoints('sticky', ports) });
  const first = await visits();
  expect([new Set(first).size > 1, await lab.haproxy.worker()]).toEqual([true, worker]);
  if (affinity.type === 'cookie')
    expect(cookies[0]).toMatch(/^route=\w+; path=\/; Max-Age=60; HttpOnly; SameSite=Lax$/);
  const reloaded = { ...sticky, ...filtered('more.test') };
  await lab.serve({ ...reloaded, pods: endpoints('sticky', ports.toReversed()) });
  expect(await visits()).toEqual(first);
  await lab.serve({ ...reloaded, pods: endpoints('sticky', ports.slice(1)) });
  expect(await visits()).toEqual(first.map((name) => (name === 'a' ? expect.stringMatching(/b|c/) : name)));
});

test('endpoints that accept no connection are reported until they change', async () => {
  const status = async () => {
    await lab.proxy.measure();
    return lab.report?.status;
  };
  await lab.serve({ ...filtered('web.test'), pods: endpoints('a', await freePorts(1)) });
  expect((await lab.get('web.test', '/')).status).toBe(503);
  await expect.poll(status).toHaveProperty('faults', { pods: 'connections to its endpoints fail' });
  await lab.serve({ ...filtered('web.test'), pods: endpoints('a', [await lab.listen(createServer())]) });
  expect(await status()).toHaveProperty('faults', {});
});

test('a failed TLS handshake is reported for its route, and not for the Service', async () => {
  const secure = site('tls.test', route([{ ...target('a'), tls: {} }]));
  await lab.serve({ ...filtered('web.test'), ...secure, pods: endpoints('a', [await lab.listen(createServer())]) });
  expect((await lab.get('tls.test', '/')).status).toBe(503);
  const faults = async () => {
    await lab.proxy.measure();
    const status = lab.report?.status;
    return Object.entries((status?.state === 'ready' && status.faults) || {});
  };
  await expect.poll(faults).toEqual([[expect.stringContaining('tls.test'), expect.stringMatching(/^TLS connections/)]]);
});
