// Requires: haproxy

import { createServer, type IncomingMessage, type RequestListener } from 'node:http';
import type { ExternalAuth, RouteFilter } from '@berth/api';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import {
  type Entries,
  endpoints,
  filtered,
  filteredInBlog,
  ProxyLab,
  route,
  site,
} from '../../../../test/support/node-agent/proxy-lab.ts';

let lab: ProxyLab;
let entries: Entries;
let asked: IncomingMessage | undefined;
let answer: RequestListener;

const cookies = ['session=new; Expires=Wed, 01 Jan 2031 00:00:00 GMT', 'second=2'];
const destination = { type: 'service', service: { namespace: 'shop', name: 'guard', port: 80 } } as const;
const auth = (more: Partial<ExternalAuth>): RouteFilter => ({
  type: 'forwardAuth',
  url: 'http://guard:9091/api/check',
  destination,
  ...more,
});
const resolved = (port: number, allowed: string[] = []) =>
  auth({ url: `http://127.0.0.1:${port}/`, destination: { type: 'resolved', allowed } });
const statuses = (...names: string[]) =>
  Promise.all(names.map(async (name) => (await lab.get(`${name}.test`, '/')).status));

beforeAll(async () => {
  lab = await ProxyLab.open();
  const port = await lab.listen(
    createServer((request, response) => {
      asked = request;
      answer(request, response);
    }),
  );
  entries = {
    ...(await lab.service('a')),
    ...(await lab.service('missing', (_request, response) => response.writeHead(404).end())),
    guard: endpoints('guard', [port]),
    cluster: {
      kind: 'clusterAddresses',
      ranges: ['127.0.0.1'],
      entrances: [{ addresses: ['127.0.0.1'], ports: [lab.httpPort] }],
    },
    ...filtered(
      'nginx.test',
      auth({
        url: 'http://guard:9091/check?host=$host&note=$http_x_note',
        method: 'POST',
        signInUrl: 'https://login.test?rm=$request_method',
        setHeaders: [
          { name: 'X-Site', value: '$scheme://$http_host', hasVariables: true },
          { name: 'X-Note', value: '' },
          { name: 'X-Berth-Auth', value: 'unmatched' },
        ],
        responseHeaders: ['Remote-User', 'Remote-Groups'],
        renamedHeaders: [{ from: 'Remote-User', to: 'X-User' }],
        exempt: ['127.0.0.2'],
      }),
    ),
    ...filtered(
      'traefik.test',
      { type: 'responseHeaders', set: [{ name: 'Before', value: '1' }] },
      auth({ dialect: 'traefik', responseHeaderPrefixes: ['Remote-'], cookies: ['second'] }),
    ),
    ...filtered('few.test', auth({ dialect: 'traefik', requestHeaders: ['Cookie'], method: 'request' })),
    ...site('failure.test', route('missing', { filters: [auth({})] })),
    ...site('always.test', route('missing', { filters: [auth({ cookies: 'always' })] })),
    ...filtered('twice.test', auth({}), resolved(port)),
    ...filtered('inside.test', resolved(port)),
    ...filtered('granted.test', resolved(port, ['0.0.0.0/0'])),
    ...site('external.test', route([{ weight: 1, external: { host: '127.0.0.1', port } }])),
    ...filtered('127.0.0.1', { type: 'sources', allow: ['127.0.0.1'] }),
    ...filtered('own.test', resolved(lab.httpPort)),
    ...filteredInBlog('foreign.test', resolved(lab.httpPort)),
  };
  await lab.serve(entries);
  expect(lab.warnings).toMatchObject(['external', 'inside', 'twice'].map((name) => ({ entry: `route-${name}.test` })));
});

beforeEach(() => {
  asked = undefined;
  answer = (_request, response) => response.writeHead(200, { 'remote-user': 'ada', 'set-cookie': cookies }).end();
});

afterAll(() => lab[Symbol.asyncDispose]());

test('the server learns the original request as from ingress-nginx', async () => {
  const headers = { 'x-note': 'a b', 'x-auth-request-redirect': '/forged', 'x-berth-set-x-real-ip': '10.0.0.1' };
  const echo = await lab.echo('nginx.test', '/public/../a?b=1', { method: 'PUT', headers });
  expect([asked?.method, asked?.url, asked?.headers['x-note']]).toEqual([
    'POST',
    '/check?host=nginx.test&note=a%20b',
    undefined,
  ]);
  expect(asked?.headers).toMatchObject({
    host: 'guard:9091',
    'x-original-url': 'http://nginx.test/a?b=1',
    'x-original-method': 'PUT',
    'x-auth-request-redirect': '/a?b=1',
    'x-site': 'http://nginx.test',
    'x-real-ip': '127.0.0.1',
    'x-request-id': echo.headers['x-request-id'],
  });
  expect(Object.keys(echo.headers).join()).not.toMatch(/x-berth|x-site/);
});

test('the server learns the original request as from Traefik', async () => {
  await lab.echo('traefik.test', '/a?b=1', { method: 'PUT', headers: { 'x-original-url': 'http://public.test/' } });
  expect([asked?.method, asked?.headers['x-original-url']]).toEqual(['GET', undefined]);
  const described = { 'x-forwarded-method': 'PUT', 'x-forwarded-uri': '/a?b=1', 'x-forwarded-proto': 'http' };
  expect(asked?.headers).toMatchObject({ ...described, 'x-forwarded-host': 'traefik.test' });
  await lab.echo('few.test', '/a?b=1', { method: 'PUT', headers: { cookie: 'a=1', other: '1' } });
  expect(asked?.headers).toMatchObject({ ...described, cookie: 'a=1' });
  expect([asked?.method, asked?.headers['other']]).toEqual(['PUT', undefined]);
});

test.each([
  ['nginx.test', '127.0.0.1', { 'remote-user': 'ada', 'x-user': 'ada' }],
  ['nginx.test', '127.0.0.2', {}],
  ['traefik.test', '127.0.0.1', { 'remote-user': 'ada' }],
])('a client of %s at %s cannot supply identity headers', async (host, localAddress, identity) => {
  const forged = { 'remote-user': 'root', remote_user: 'root', 'Remote-Groups': 'admins' };
  const { headers } = await lab.echo(host, '/', { headers: forged, localAddress });
  expect(Object.fromEntries(Object.entries(headers).filter(([name]) => /user|groups/.test(name)))).toEqual(identity);
});

test.each([
  ['nginx.test', cookies],
  ['failure.test', undefined],
  ['always.test', cookies],
  ['traefik.test', ['second=2']],
  ['few.test', undefined],
])('the client of %s receives the cookies %j', async (host, expected) => {
  expect((await lab.get(host, '/')).headers['set-cookie']).toEqual(expected);
});

test.each([
  [':8080', 200],
  [':a@public.test', 400],
  [':80/public?', 400],
])('a host that ends in %s gets %i', async (end, status) => {
  expect((await lab.get(`nginx.test${end}`, '/')).status).toBe(status);
});

test('a 401 leads to the sign-in URL with the cookies, or else has the challenge', async () => {
  answer = (_request, response) =>
    response.writeHead(401, { 'set-cookie': cookies, 'www-authenticate': 'Bearer' }).end();
  const location = 'https://login.test?rm=POST&rd=http%3A%2F%2Fnginx.test%2Fa';
  expect(await lab.get('nginx.test', '/a', { method: 'POST', body: 'a=1' })).toMatchObject({
    status: 302,
    headers: { location, 'set-cookie': cookies },
  });
  expect(await lab.get('failure.test', '/')).toMatchObject({ status: 401, headers: { 'www-authenticate': 'Bearer' } });
});

test.each([
  [302, 'https://login.test/?rd=a', 'https://login.test/?rd=a', 10, true],
  [303, '/start', 'http://guard:9091/start', 0, true],
  [403, 'start', 'http://guard:9091/api/start', 20_480, false],
  [503, '//login.test', 'http://login.test', 20_480, true],
])('the client receives a whole denial with status %i', async (status, sent, location, length, isDeclared) => {
  const body = 'a'.repeat(length);
  const headers = { location: sent, 'set-cookie': cookies, ...(isDeclared ? { 'content-length': length } : {}) };
  answer = (_request, response) => response.writeHead(status, headers).end(body);
  const expected = { status, headers: { location, 'set-cookie': cookies, before: '1' } };
  expect(await lab.get('traefik.test', '/')).toMatchObject({ ...expected, body });
  expect(await lab.get('traefik.test', '/', { method: 'HEAD' })).toMatchObject(expected);
});

test('a denial with a huge body, and a server that fails, admit nobody', async () => {
  answer = (_request, response) => response.writeHead(403).end('a'.repeat(1_000_000));
  expect(await lab.get('traefik.test', '/')).toMatchObject({ status: 403, body: '' });
  answer = ({ socket }) => socket.destroy();
  expect(await statuses('nginx', 'traefik')).toEqual([500, 500]);
});

test("the proxy's address passes only the allow-lists of the namespace that asks", async () => {
  expect(await statuses('own', 'foreign')).toEqual([200, 403]);
});

test("the cluster's addresses are reached only with a grant", async () => {
  expect([await statuses('inside', 'external'), asked?.url]).toEqual([[500, 502], undefined]);
  expect(await statuses('granted', 'twice')).toEqual([200, 500]);
  const status = lab.report?.status;
  expect(Object.entries((status?.state === 'ready' && status.faults) || {})).toEqual(
    ['external', 'inside', 'twice'].map((name) => [expect.stringContaining(name), expect.stringContaining('or node')]),
  );
  const outside: Entries = { ...entries, cluster: { kind: 'clusterAddresses', ranges: ['127.0.0.9'], entrances: [] } };
  await lab.serve(outside);
  // An update of the endpoints must leave the servers of resolved hosts alone.
  await lab.serve(outside);
  await expect.poll(() => statuses('inside', 'external')).toEqual([200, 200]);
  const { cluster: _, ...unknown } = entries;
  await lab.serve(unknown);
  await expect.poll(() => statuses('inside', 'external')).toEqual([500, 502]);
});
