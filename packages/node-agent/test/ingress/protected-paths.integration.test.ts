// Requires: haproxy

import { readFile, writeFile } from 'node:fs/promises';
import { posix } from 'node:path';
import { unescape as decode } from 'node:querystring';
import type { PathMatch, RouteFilter } from '@berth/api';
import { eventually, randomCases } from '@berth/testing';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Echo, filtered, host, ProxyLab, prefix, route } from '../../../../test/support/node-agent/proxy-lab.ts';

let lab: ProxyLab;
const secrets = ['/admin', '/büro', '/wiki/Special:Export', '/@private/a b', '/a+b'];
const quoted = (path: string) => path.replace('+', '\\+');
const escaped = (path: string) => path.split('/').map(encodeURIComponent).join('/');
const isBelow = (path: string) => secrets.some((secret) => `${path}/`.startsWith(`${secret}/`));

/** How each host writes its protected paths. */
const matches: Record<string, (path: string) => PathMatch> = {
  prefix: (value) => ({ type: 'prefix', value }),
  exact: (value) => ({ type: 'exact', value }),
  regex: (value) => ({ type: 'regex', value: `${quoted(value)}(/.*)?` }),
  'escaped-prefix': (value) => ({ type: 'prefix', value: escaped(value) }),
  'escaped-regex': (value) => ({ type: 'regex', value: `${escaped(value)}(/.*)?` }),
};

beforeAll(async () => {
  lab = await ProxyLab.open();
  const open = [prefix('/files', 'rewritten'), prefix('/', 'public')];
  const rewrite: RouteFilter = { type: 'replaceInPath', pattern: '^/files/x', value: '/static/' };
  const hosts = Object.entries(matches).map(([name, match]) =>
    host(name, [...secrets.map((path) => ({ route: 'private', path: match(path) })), ...open]),
  );
  await lab.serve({
    ...(await lab.service('a')),
    public: route('a', { keepPath: true }),
    rewritten: route('a', { filters: [rewrite] }),
    private: route('a', { filters: [{ type: 'sources', allow: [] }] }),
    ...Object.assign({}, ...hosts),
    ...host('method', [...secrets.map((path) => prefix(path, 'private', { method: 'GET' })), ...open]),
    ...filtered('filter', { type: 'respond', status: 403, pathPattern: `^(${secrets.map(quoted).join('|')})(/|$)` }),
    ...host('query', [prefix('/', 'private', { query: [{ type: 'exact', name: 'page', value: 'admin' }] }), ...open]),
    ...host('nested', [
      prefix('/admin/open', 'public'),
      prefix('/admin', 'private'),
      { route: 'private', path: { type: 'regex', value: '/@u/[^/]+/[eä]dit' } },
      ...open,
    ]),
    ...filtered('headers', {
      type: 'requestHeaders',
      set: [{ name: 'X-Tenant', value: 'a' }],
      remove: ['Ssl-Client-Cert'],
    }),
  });
});

afterAll(() => lab[Symbol.asyncDispose]());

const withoutParameters = (path: string) => path.replaceAll(/;[^/]*/g, '');
/** A server takes any of these steps, in this order. */
const serverSteps: readonly ((path: string) => string)[] = [
  withoutParameters,
  decode,
  decode,
  decode,
  (path) => path.split('\0')[0] ?? '',
  (path) => path.replaceAll('\\', '/'),
  withoutParameters,
  posix.normalize,
];

function readings(url: string): string[] {
  const paths = new Set([url.replace(/^http:\/\/[^/]*/, '')]);
  for (const step of serverSteps) for (const path of [...paths]) paths.add(step(path));
  return [...paths];
}

const mostly = (usual: string, ...others: string[]) =>
  fc.oneof({ weight: 4, arbitrary: fc.constant(usual) }, fc.constantFrom(...others));

function spelling(character: string): fc.Arbitrary<string> {
  const encoded = (text: string) => Buffer.from(text).toString('hex').replaceAll(/../g, '%$&');
  const once = encoded(character);
  const escapes = [once, once.toUpperCase(), encodeURIComponent(once), encoded(once)];
  if (character !== '/') return mostly(encodeURI(character), ...escapes);
  const detours = ['//', '/./', '/%252e/', '/x/../', '/x/%2e%2E/', '/x/..;/', '/x%252f%252e.%252f', '/%25zz/..%5c'];
  return fc.constantFrom(
    '/',
    '/',
    '/',
    '\\',
    '%5C',
    '%255c',
    ';a/',
    '%3Ba/',
    ';a%2Fb/',
    ';a%2F',
    ...escapes,
    ...detours,
  );
}

const target = fc
  .tuple(
    mostly('/', '//', '/;a/', '/%2F', '/\\', '/.%2f', '/files/x../', '/files/x.%252e/', '/files/x..%252F'),
    fc.constantFrom(...secrets).chain((path) => fc.tuple(...[...path.slice(1)].map(spelling))),
    fc.oneof(mostly('', ';a', ';a%2Fb', '%00', '%2500.css', '/%', '/%25zz', '/%ff', '%2525252F'), spelling('/')),
  )
  .map((parts) => parts.flat().join(''));

test.each([...Object.keys(matches), 'method', 'filter'])(
  'no spelling of a protected path reaches the pod of the host %s',
  async (name) => {
    const isSecret = name === 'exact' ? (path: string) => secrets.includes(path) : isBelow;
    const property = fc.property(mostly('', `http://${name}`), target, async (origin, path) => {
      const { status, body } = await lab.get(name, origin + path);
      if (status === 200) expect(readings((JSON.parse(body) as Echo).url).filter(isSecret)).toEqual([]);
      else expect([400, 403]).toContain(status);
    });
    await fc.assert(property, { numRuns: randomCases(1000) });
  },
);

test.each([
  ['prefix', '/admin;%00/users', 400],
  ['prefix', '/public%00', 400],
  ['query', '/?page=%61dmin', 403],
  ['query', '/?page=%zz&page=admin', 400],
  ['query', '/?page=admin%00', 400],
  ['query', '/?page=a%20b', 200],
  ['prefix', '/?page=100%', 200],
  ['regex', '/b%C3%BCro', 403],
  ['prefix', '/wiki/Special%3AExport', 400],
  ['escaped-prefix', '/wiki/Special:Export', 400],
  ['nested', '/admin%252Fopen;a', 400],
  ['nested', '/@u/a/%C3%A4dit', 403],
  ['nested', '/@u/a%252Fb%2Fedit', 400],
  ['nested', '/%40u/a%2Fb/edit;a', 400],
])('%s%s gets status %i', async (name, path, status) => {
  expect((await lab.get(name, path)).status).toBe(status);
});

test.each([
  '/api/projects/group%2fadmin',
  '/job/feature%252Fa',
  '/100%25',
  '/%40scope%2Fname',
  '/caf%C3%A9/%E9;from=a%2Fb',
  '/admin/open/a%20b%2Fc',
])('the pod receives the public path %s as it was sent', async (path) => {
  expect((await lab.echo('nested', path)).url).toBe(path);
});

test('a client cannot send a header that the proxy sets or removes under another spelling', async () => {
  const names = 'X_Real_IP X-Forwarded_For x.forwarded.host X_Request-ID X-Request_ID X_Tenant Ssl_Client_Cert X_Own';
  const sent = Object.fromEntries(names.split(' ').map((name) => [name, 'client']));
  const { headers } = await lab.echo('headers', '/', { headers: sent });
  expect(Object.keys(headers).filter((name) => headers[name] === 'client')).toEqual(['x_own']);
  expect(headers).toMatchObject({ 'x-real-ip': '127.0.0.1', 'x-tenant': 'a' });
});

test('the longest paths that are decoded stay protected', async () => {
  for (const length of [8170, 8188, 8192, 8193])
    expect([400, 414]).toContain((await lab.get('prefix', '/admin%2F'.padEnd(length, 'a'))).status);
});

test('a request is refused if any of its decoders gives no value', async () => {
  const path = lab.haproxy.socketPath.replace(/socket$/, 'current/haproxy.cfg');
  const config = await readFile(path, 'utf8');
  const decoders = [...config.matchAll(/^ +http-request set-var\(txn\.(?!rewritten)\w+\) \S*?url_dec/gm)].slice(0, 5);
  expect([decoders.length, (await lab.get('prefix', '/public%3Ba')).status]).toEqual([5, 200]);
  for (const { 0: start, index } of decoders) {
    const [end, worker] = [index + start.length, await lab.haproxy.worker()];
    // No path with a semicolon is valid Base64.
    await writeFile(path, `${config.slice(0, end)},b64dec${config.slice(end)}`);
    await lab.haproxy.reload((await lab.haproxy.masterPid()) ?? 0, worker.structureId, worker);
    await eventually(async () => expect((await lab.get('prefix', '/public%3Ba')).status, start).toBe(400));
  }
});
