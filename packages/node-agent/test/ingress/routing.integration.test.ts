// Requires: haproxy

import type { ProxyRoute, RouteAction } from '@berth/api';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  type Entries,
  host,
  ProxyLab,
  prefix,
  route,
  site,
  target,
} from '../../../../test/support/node-agent/proxy-lab.ts';

let lab: ProxyLab;

const redirect = (more: Partial<Extract<RouteAction, { type: 'redirect' }>>): ProxyRoute =>
  route([], { action: { type: 'redirect', status: 302, ...more } });

beforeAll(async () => {
  lab = await ProxyLab.open();
  const entries: Entries = {};
  for (const name of ['a', 'b', 'c']) Object.assign(entries, await lab.service(name), { [name]: route(name) });
  const guard = await lab.service('guard', ({ headers, url }, response) => {
    response.statusCode = Number(headers['x-verdict'] ?? 401);
    response.setHeader('x-user', `ada ${url} ${headers['x-original-url']}`).end();
  });
  const [guardEntry] = Object.values(guard);
  const url = `http://127.0.0.1:${guardEntry?.kind === 'endpoints' ? guardEntry.endpoints[0]?.port : 0}/check`;
  await lab.serve({
    ...entries,
    ...(await lab.service('silent', () => undefined)),
    ...host('paths.test', [
      { route: 'a', path: { type: 'exact', value: '/shop' } },
      prefix('/shop/cart', 'c', { method: 'POST' }),
      prefix('/shop/', 'a', { headers: [{ name: 'Version', type: 'exact', value: 'one, two' }] }),
      prefix('/shop', 'c', { query: [{ name: 'q', type: 'regex', value: 'a b+' }] }),
      prefix('/shop', 'b'),
      { route: 'c', path: { type: 'regex', value: '/item/[0-9]+', ignoreCase: true } },
    ]),
    ...host('*.wild.test', [prefix('/', 'a')]),
    ...host('*.deep.wild.test', [prefix('/', 'b')], { singleLabel: true }),
    ...host('empty.wild.test', []),
    ...host('*', [prefix('/default', 'c')]),
    ...site('split.test', route([target('a', { weight: 3 }), target('b'), target('c', { weight: 0 })])),
    ...site('invalid.test', route([{ weight: 1 }])),
    ...site('unready.test', route('none')),
    ...site('slow.test', route('silent', { timeoutMs: 50 })),
    ...site('denied.test', route('a', { filters: [{ type: 'sources', allow: ['10.0.0.0/8', '2001:db8::/32'] }] })),
    ...site(
      'allowed.test',
      route('a', {
        filters: [
          { type: 'sources', allow: ['127.0.0.0/8'] },
          { type: 'bodyLimit', bytesMax: 10 },
        ],
      }),
    ),
    ...site('blocked.test', route('a', { filters: [{ type: 'sources', deny: ['127.0.0.1'] }] })),
    ...site('https.test', redirect({ scheme: 'https', status: 308 })),
    ...site('port.test', redirect({ host: 'other.test', port: 8080, path: { type: 'full', value: '/new' } })),
    ...site('moved.test', redirect({ path: { type: 'prefix', from: '/old', value: '/new/' } }), '/old'),
    ...site(
      'strip.test',
      route('a', {
        filters: [
          { type: 'requestHeaders', set: [{ name: 'host', value: 'in.test' }] },
          { type: 'rewritePath', path: { type: 'prefix', from: '/api/', value: '/' } },
        ],
      }),
      '/api',
    ),
    ...site(
      'group.test',
      route('a', {
        filters: [{ type: 'rewritePath', path: { type: 'regex', pattern: '/app(.*)', value: '/static/$1' } }],
      }),
    ),
    ...site(
      'headers.test',
      route([target('a', { requestHeaders: { set: [{ name: 'Target', value: 'a' }] } })], {
        filters: [
          { type: 'responseHeaders', set: [{ name: 'Reply', value: '3' }], remove: ['Date'] },
          {
            type: 'requestHeaders',
            set: [{ name: 'Set', value: '1' }],
            add: [{ name: 'Add', value: '2' }],
            remove: ['Gone'],
          },
        ],
      }),
    ),
    ...site(
      'cors.test',
      route('a', {
        filters: [
          {
            type: 'cors',
            allowOrigins: ['https://*.ok.test'],
            allowMethods: ['*'],
            allowHeaders: ['x-a'],
            allowCredentials: true,
          },
        ],
      }),
    ),
    ...site(
      'auth.test',
      route('a', { filters: [{ type: 'forwardAuth', url, responseHeaders: ['X-User', 'X-Role'] }] }),
    ),
    ...site('signin.test', route('a', { filters: [{ type: 'forwardAuth', url, signInUrl: 'https://$host/start' }] })),
    ...site('noauth.test', route('a', { filters: [{ type: 'forwardAuth', url: `http://127.0.0.1:${lab.tlsPort}/` }] })),
    token: { kind: 'challenge', token: 'abc', keyAuthorization: 'abc.def' },
    foreign: { kind: 'challenge', frontend: 'other', token: 'xyz', keyAuthorization: 'xyz.def' },
  });
});

afterAll(() => lab[Symbol.asyncDispose]());

test.each([
  ['paths.test', '/shop', {}, 'a'],
  ['PATHS.test.:8080', '/shop/', {}, 'b'],
  ['paths.test', '/shop/cart', {}, 'b'],
  ['paths.test', '/shop/cart/1', { method: 'POST' }, 'c'],
  ['paths.test', '/shop/cart', { headers: { version: 'one, two' } }, 'a'],
  ['paths.test', '/shop/x?q=a%20bb', {}, 'c'],
  ['paths.test', '/shop/x?q=a%20bc', {}, 'b'],
  ['paths.test', '/ITEM/12', {}, 'c'],
  ['x.y.wild.test', '/', {}, 'a'],
  ['x.deep.wild.test', '/', {}, 'b'],
  ['x.y.deep.wild.test', '/', {}, 'a'],
  ['wild.test', '/default', {}, 'c'],
  ['allowed.test', '/', {}, 'a'],
])('%s%s with %j reaches Service %s', async (name, path, options, service) => {
  expect((await lab.echo(name, path, options)).name).toBe(service);
});

test.each([
  ['paths.test', '/shopping', {}, 404],
  ['paths.test', '/item/12/x', {}, 404],
  ['paths.test', '/default', {}, 404],
  ['empty.wild.test', '/', {}, 404],
  ['invalid.test', '/', {}, 500],
  ['unready.test', '/', {}, 503],
  ['slow.test', '/', {}, 504],
  ['denied.test', '/', { 'x-forwarded-for': '10.0.0.1' }, 403],
  ['blocked.test', '/', {}, 403],
  ['allowed.test', '/', { 'content-length': '11' }, 413],
  ['allowed.test', '/a/..%2fadmin', {}, 400],
  ['allowed.test', '/a/..;/admin', {}, 400],
  ['group.test', '/app../secret', {}, 400],
  ['auth.test', '/', {}, 401],
  ['auth.test', '/', { 'x-verdict': '403' }, 403],
  ['auth.test', '/', { 'x-verdict': '302' }, 500],
  ['noauth.test', '/', {}, 500],
  ['paths.test', '/.well-known/acme-challenge/xyz', {}, 404],
])('%s%s with %j gets status %i', async (name, path, headers, status) => {
  expect((await lab.get(name, path, { headers })).status).toBe(status);
});

test.each([
  ['paths.test', '/x/%2e%2E//%73hop/./a%2fb?x=//%61%', '/shop/a%2Fb?x=//%61%'],
  ['strip.test', '/api', '/'],
  ['strip.test', '/api/v1/?a=1', '/v1/?a=1'],
  ['group.test', '/app/main.js?v=2', '/static/main.js?v=2'],
])('%s%s reaches the pod as %s', async (name, path, url) => {
  expect((await lab.echo(name, path)).url).toBe(url);
});

test.each([
  ['https.test:80', '/a?b=1', 308, 'https://https.test/a?b=1'],
  ['port.test', '/a?b=1', 302, 'http://other.test:8080/new?b=1'],
  ['moved.test', '/old/x', 302, 'http://moved.test/new/x'],
  ['signin.test', '/a?b=1', 302, 'https://signin.test/start?rd=http%3A%2F%2Fsignin.test%2Fa%3Fb%3D1'],
])('%s%s is redirected with %i to %s', async (name, path, status, location) => {
  expect(await lab.get(name, path)).toMatchObject({ status, headers: { location } });
});

test('weights divide the requests', async () => {
  const names: string[] = [];
  for (let count = 0; count < 400; count += 1) names.push((await lab.echo('split.test', '/')).name);
  expect(new Set(names)).toEqual(new Set(['a', 'b']));
  // Seven standard deviations around 300.
  expect(Math.abs(names.filter((name) => name === 'a').length - 300)).toBeLessThan(61);
});

test('header filters apply, and forwarding headers describe the real client', async () => {
  const forged = {
    'x-forwarded-for': '10.0.0.1',
    'x-forwarded-prefix': '/x',
    forwarded: 'for=10.0.0.1',
    'x-real-ip': '1',
  };
  const reply = await lab.get('headers.test', '/', { headers: { set: '0', add: '1', gone: '1', ...forged } });
  expect(JSON.parse(reply.body).headers).toEqual({
    ...{ host: 'headers.test', set: '1', add: '1, 2', target: 'a', 'x-real-ip': '127.0.0.1' },
    ...{ 'x-forwarded-for': '127.0.0.1', 'x-forwarded-proto': 'http', 'x-forwarded-port': '80' },
    'x-forwarded-host': 'headers.test',
    'x-request-id': expect.stringMatching(/^[0-9a-f]{32}$/),
  });
  expect([reply.headers['reply'], reply.headers.date]).toEqual(['3', undefined]);
  expect((await lab.echo('strip.test', '/api')).headers['host']).toBe('in.test');
});

test('CORS admits only the listed origins', async () => {
  const preflight = (origin: string) =>
    lab.get('cors.test', '/', { method: 'OPTIONS', headers: { origin, 'access-control-request-method': 'PUT' } });
  expect(await preflight('https://a.b.ok.test')).toMatchObject({
    status: 204,
    headers: {
      'access-control-allow-origin': 'https://a.b.ok.test',
      'access-control-allow-methods': 'PUT',
      'access-control-allow-headers': 'x-a',
      'access-control-allow-credentials': 'true',
    },
  });
  expect(Object.keys((await preflight('https://a.okxtest')).headers).join()).not.toContain('access-control');
  const simple = await lab.get('cors.test', '/', { headers: { origin: 'https://a.ok.test' } });
  expect(simple).toMatchObject({ status: 200, headers: { 'access-control-allow-origin': 'https://a.ok.test' } });
});

test("an authenticated request has the authentication server's headers, not the client's", async () => {
  const { headers } = await lab.echo('auth.test', '/a', {
    headers: { 'x-verdict': '200', 'x-user': 'root', 'x-role': 'admin' },
  });
  expect([headers['x-user'], headers['x-role']]).toEqual(['ada /check http://auth.test/a', undefined]);
});

test('an ACME token is served before any rule, and reported', async () => {
  expect((await lab.get('https.test', '/.well-known/acme-challenge/abc')).body).toBe('abc.def');
  expect(lab.report?.status).toMatchObject({ state: 'ready', challenges: ['abc'] });
});
