// Requires: haproxy

import type { ServerResponse } from 'node:http';
import type { RouteFilter } from '@berth/api';
import { until } from '@berth/testing';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  filtered,
  filteredInBlog,
  host,
  ProxyLab,
  prefix,
  route,
  site,
} from '../../../../test/support/node-agent/proxy-lab.ts';

let lab: ProxyLab;
const open: ServerResponse[] = [];

const header = (name: string, value: string, more = {}): RouteFilter => ({
  type: 'responseHeaders',
  set: [{ name, value, hasVariables: true }],
  ...more,
});
const closed: RouteFilter = { type: 'sources', allow: [] };
const hourly = { type: 'rateLimit', requests: 1, periodMs: 3_600_000, burst: 2 } as const;
const pattern = (value: string, key: string) => ({ route: key, path: { type: 'regex', value } }) as const;

beforeAll(async () => {
  lab = await ProxyLab.open();
  const many = Object.fromEntries(Array.from({ length: 110 }, (_, at) => [`h${at}`, '1']));
  const country = Array.from({ length: 10_000 }, (_, at) => `127.${1 + (at >> 8)}.${at & 255}.0/24`);
  await lab.serve({
    ...(await lab.service('a')),
    ...(await lab.service('slow', (_request, response) => void open.push(response))),
    ...(await lab.service('page', (_request, response) =>
      response.writeHead(200, { ...many, 'content-type': 'text/html' }).end('a'.repeat(5000)),
    )),
    ...filtered(
      'order.test',
      header('A', 'first $host$uri'),
      header('A', 'second'),
      header('B', '1', { successOnly: true }),
      { type: 'respond', status: 418, body: 'No "tea"\n', pathPattern: '(?i)tea' },
      header('C', '1'),
      header('D', '1', { httpsOnly: true }),
    ),
    ...site('page.test', route('page', { filters: [{ type: 'compress' }, header('h0', '2', { keepExisting: true })] })),
    ...filtered('strip.test', { type: 'stripPrefix', prefixes: ['/a.b', '/api'], patterns: ['/v[0-9]{1,2}/'] }),
    ...filtered('replace.test', { type: 'replaceInPath', pattern: "o(l|')d", value: 'n$1,w', originalHeader: 'X-Old' }),
    ...filtered('url.test', {
      type: 'redirectUrl',
      pattern: '^http://url\\.test/old/(.*)',
      value: 'https://new.test/%20$1',
      status: 301,
      otherMethodsStatus: 308,
    }),
    ...filtered('variables.test', {
      type: 'redirectUrl',
      pattern: '//(\\w+)',
      value: '$scheme://$1.example$request_uri',
      hasVariables: true,
      status: 302,
    }),
    ...filtered('scheme.test', {
      type: 'redirectScheme',
      scheme: 'https',
      port: 8443,
      status: 308,
      exceptPrefixes: ['/plain'],
    }),
    ...filtered('backtrack.test', { type: 'replaceInPath', pattern: '(a+)+[bc]|a', value: '' }),
    ...filtered('cors.test', {
      type: 'cors',
      dialect: 'traefik',
      allowOrigins: ['*'],
      allowMethods: ['GET', 'PUT'],
      addVary: true,
    }),
    ...filtered('country.test', { type: 'sources', allow: country, deny: ['127.2.0.2'], status: 404 }),
    ...filtered('rate.test', { ...hourly, exempt: ['127.0.0.3'] }),
    ...filtered('same-rate.test', hourly),
    ...filteredInBlog('blog-rate.test', hourly),
    ...filtered('refill.test', { ...hourly, periodMs: 100, burst: 1, key: '$http_x_key' }),
    ...site('open.test', route('slow', { filters: [{ type: 'concurrencyLimit', requestsMax: 1 }] })),
    ...filteredInBlog('blog-open.test', { type: 'concurrencyLimit', requestsMax: 1 }),
    public: route('a', { keepPath: true }),
    private: route('a', { filters: [closed] }),
    rejected: route('a', { filters: [closed] }),
    faulty: route('a', { filters: [closed] }),
    ...host('keep.test', [
      prefix('/admin', 'private'),
      pattern('/u/[^/]*/edit', 'private'),
      pattern('/slow/(?:(?:a+)+[bc]|.*z)', 'private'),
      prefix('/', 'public'),
    ]),
    ...host('private.test', [prefix('/api/open', 'public'), prefix('/', 'private')]),
    ...host('rejected.test', [
      pattern('/admins?/[^\\x{1000}]*', 'rejected'),
      pattern('/wp-admin(?!/ajax).*', 'faulty'),
      prefix('/', 'public'),
    ]),
  });
});

afterAll(() => lab[Symbol.asyncDispose]());

test('the report names the entries that cannot be served', () => {
  expect(lab.report?.status).toHaveProperty('faults', {
    rejected: expect.stringContaining('HAProxy rejects a match'),
    faulty: expect.stringContaining('RE2'),
  });
});

test('a response passes the filters that its request reached, in reverse order', async () => {
  const seen = async (path: string) => {
    const { headers } = await lab.get('order.test', path);
    return [...'abcd'].map((name) => headers[name]);
  };
  expect(await seen('/x')).toEqual(['first order.test/x', '1', '1', undefined]);
  expect(await seen('/TEA')).toEqual(['first order.test/TEA', undefined, undefined, undefined]);
  expect(await lab.get('order.test', '/tea')).toMatchObject({ status: 418, body: 'No "tea"\n' });
});

test('a response with 110 headers is compressed, and keeps its own header', async () => {
  const { headers } = await lab.get('page.test', '/', { headers: { 'accept-encoding': 'gzip' } });
  expect(headers).toMatchObject({ 'content-encoding': 'gzip', h0: '1', h109: '1' });
});

test.each([
  ['strip.test', '/api', '/', { 'x-forwarded-prefix': '/api' }],
  ['strip.test', '/apix/api?a=1', '/x/api?a=1', {}],
  ['strip.test', '/v12/x', '/x', { 'x-forwarded-prefix': '/v12/' }],
  ['strip.test', '/axb', '/axb', {}],
  ['replace.test', "/old/o'd?old", "/nl,w/n',w?old", { 'x-old': "/old/o'd" }],
  ['scheme.test', '/plain/a', '/plain/a', {}],
  ['keep.test', '/get/http://a.test/%7e%2fb;c?d=//', '/get/http://a.test/%7e%2fb;c?d=//', {}],
  ['keep.test', '/admin/%2e./a', '/a', {}],
  ['keep.test', '//a/admin', '/a/admin', {}],
  ['keep.test', '/u//edit', '/u/edit', {}],
  ['private.test', '/api/open//a', '/api/open//a', {}],
  ['private.test', '/api//open/a', '/api/open/a', {}],
  ['private.test', '/api/%6fpen', '/api/open', {}],
  ['rejected.test', '/other', '/other', {}],
])('%s%s reaches the pod as %s', async (name, path, url, headers) => {
  expect(await lab.echo(name, path)).toMatchObject({ url, headers });
});

test.each([
  ['strip.test', '/api../x', 400],
  ['backtrack.test', `/${'a'.repeat(40)}`, 400],
  ['keep.test', '//admin', 403],
  ['keep.test', '/%61dmin//a', 403],
  ['keep.test', '/admin/a%2Fb', 403],
  ['keep.test', '/admin%2fa', 400],
  ['keep.test', '/.%2Fadmin', 400],
  ['keep.test', '/admin\\a', 400],
  ['keep.test', '/admin;a/b', 400],
  ['keep.test', '/u/1%2Fedit', 400],
  ['keep.test', `/slow/${'a'.repeat(40)}z`, 400],
  ['rejected.test', '/admin/a', 500],
  ['rejected.test', '/wp-admin/a', 500],
])('%s%s gets status %i', async (name, path, status) => {
  expect((await lab.get(name, path)).status).toBe(status);
});

test.each([
  ['GET', 'url.test', '/old/a?b=1', 301, 'https://new.test/%20a?b=1'],
  ['POST', 'url.test', '/old/', 308, 'https://new.test/%20'],
  ['GET', 'variables.test', '/a?\\x0a', 302, 'http://variables.example/a?\\x0a'],
  ['GET', 'scheme.test:80', '/a?b', 308, 'https://scheme.test:8443/a?b'],
])('%s %s%s is redirected with %i to %s', async (method, name, path, status, location) => {
  expect(await lab.get(name, path, { method })).toMatchObject({ status, headers: { location } });
});

test('a long URL without a match is not redirected', async () => {
  expect((await lab.get('url.test', `/?${'a'.repeat(7000)}`)).status).toBe(200);
});

test("CORS in Traefik's dialect sends its lists as they are", async () => {
  const headers = { origin: 'https://a.test', 'access-control-request-method': 'PUT' };
  expect(await lab.get('cors.test', '/', { method: 'OPTIONS', headers })).toMatchObject({
    status: 200,
    body: '',
    headers: { 'access-control-allow-origin': '*', 'access-control-allow-methods': 'GET,PUT' },
  });
  expect((await lab.get('cors.test', '/')).headers.vary).toBe('Origin');
});

async function statusesFrom(name: string, ...addresses: string[]): Promise<number[]> {
  const statuses = [];
  for (const localAddress of addresses) statuses.push((await lab.get(name, '/', { localAddress })).status);
  return statuses;
}

test('an allow-list may have 10,000 ranges', async () => {
  expect(await statusesFrom('country.test', '127.0.0.1', '127.39.1.1', '127.2.0.2')).toEqual([404, 200, 404]);
});

test('a rate limit counts each client in each namespace', async () => {
  const [first, second, exempt] = ['127.0.0.1', '127.0.0.2', '127.0.0.3'];
  expect(await statusesFrom('rate.test', first, first, first, second)).toEqual([200, 200, 429, 200]);
  expect(await statusesFrom('rate.test', exempt, exempt, exempt)).toEqual([200, 200, 200]);
  expect(await lab.get('same-rate.test', '/')).toMatchObject({
    status: 429,
    headers: { 'retry-after': expect.stringMatching(/^\d{4}$/) },
  });
  expect(await statusesFrom('blog-rate.test', first)).toEqual([200]);
});

test('a client that keeps trying is admitted again', async () => {
  for (const status of [429, 200])
    await expect.poll(() => statusesFrom('refill.test', '127.0.0.1'), { interval: 1 }).toEqual([status]);
});

test('a concurrency limit counts the open requests in each namespace', async () => {
  for (let round = 0; round < 2; round += 1) {
    const waiting = lab.get('open.test', '/');
    await until(() => open.length === 1);
    expect([(await lab.get('open.test', '/')).status, (await lab.get('blog-open.test', '/')).status]).toEqual([
      429, 200,
    ]);
    open.pop()?.end();
    await waiting;
  }
});
