// Requires: haproxy

import { once } from 'node:events';
import { get, type IncomingMessage, type ServerResponse } from 'node:http';
import type { ProxyRule, RouteFilter } from '@berth/api';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  filtered,
  filteredInBlog,
  host,
  ProxyLab,
  prefix,
  route,
} from '../../../../test/support/node-agent/proxy-lab.ts';
import { oldWorkersMax, stopSurplusWorkers } from '../../src/ingress/old-workers.ts';

let lab: ProxyLab;
/** Takes quadratic time for letters, of which PCRE by itself counts only a linear part. */
const slow = '.*[a-z]*[0-9]';
const letters = 'a'.repeat(4000);
const pattern = (value: string, key = 'b'): ProxyRule => ({ route: key, path: { type: 'regex', value } });
const value = (name: string, text: string) => [{ name, type: 'regex', value: text } as const];
const rest = prefix('/', 'a');
const filters: Record<string, RouteFilter> = {
  rewrite: { type: 'rewritePath', path: { type: 'regex', pattern: slow, value: '/' } },
  strip: { type: 'stripPrefix', patterns: [slow] },
  replace: { type: 'replaceInPath', pattern: '[a-z]*[0-9]|a', value: '' },
  boundary: { type: 'replaceInPath', pattern: '\\b[a-z]*[0-9]|a', value: '' },
  redirect: { type: 'redirectUrl', pattern: slow, value: '/', status: 302 },
  variables: { type: 'redirectUrl', pattern: slow, value: '$host', hasVariables: true, status: 302 },
  respond: { type: 'respond', status: 403, pathPattern: slow },
  cors: { type: 'cors', allowOrigins: [], allowOriginPatterns: [slow] },
};

beforeAll(async () => {
  lab = await ProxyLab.open();
  const many = (start: string) => Array.from({ length: 600 }, (_, at) => pattern(`(?:${start}${slow}/1-${at}).*`));
  await lab.serve({
    ...(await lab.service('a')),
    ...(await lab.service('b')),
    a: route('a'),
    b: route('b', { source: { kind: 'Ingress', namespace: 'blog', name: 'web' } }),
    ...Object.assign({}, ...Object.entries(filters).map(([name, filter]) => filtered(name, filter))),
    ...host('path', [pattern(slow), rest]),
    ...host('alternatives', [pattern(`/${'(?:a|.)(?:.|a)'.repeat(12)}b`), rest]),
    ...host('ungreedy', [pattern(`(?U)${slow}`), rest]),
    ...host('header', [prefix('/', 'b', { headers: value('origin', slow) }), rest]),
    ...host('query', [prefix('/', 'b', { query: value('q', slow) }), rest]),
    ...host('many', [...many('/'), rest]),
    ...host('shared', [...many('/blog/'), pattern('/.*\\.css', 'a'), rest]),
    ...host('services', [
      ...Array.from({ length: 300 }, (_, at) => pattern(`(?:/service${at}(/|$)(.*)).*`)),
      pattern('(?:/.*\\.css$).*'),
      pattern('(?:/).*', 'a'),
    ]),
    large: route('b', { source: { kind: 'Ingress', namespace: 'large', name: 'web' } }),
    ...host('large', [...Array.from({ length: 1201 }, (_, at) => prefix(`/${at}`, 'large', { method: 'GET' })), rest]),
    redirecting: route('a', { filters: [{ type: 'redirectUrl', pattern: '(.*)/old$', value: '$1/new', status: 302 }] }),
    ...host('ordinary', [
      pattern('.*(?:.*\\.js).*'),
      pattern('(?:/api(/|$)(.*)).*'),
      prefix('/', 'b', { headers: value('cookie', '.*(?:(^|; )beta=1).*') }),
      prefix('/', 'redirecting'),
    ]),
  });
});

afterAll(() => lab[Symbol.asyncDispose]());

test.each(['path', 'alternatives', 'ungreedy', 'header', 'query', 'many', ...Object.keys(filters)])(
  'a request that reaches the limit of the host %s is refused, and a short one is served',
  async (name) => {
    const statusOf = async (text: string) =>
      (await lab.get(name, `/${text}?q=${text}`, { headers: { origin: text } })).status;
    expect([await statusOf(letters), await statusOf('aa'), await statusOf('')]).toEqual([400, 200, 200]);
  },
);

test('each value of a repeated parameter is matched and charged', async () => {
  expect((await lab.echo('query', '/?q=a&q=1&q=b')).name).toBe('b');
  expect((await lab.get('query', `/?q=a&q=${letters}&q=b`)).status).toBe(400);
  expect((await lab.get('query', `/?${'q=a&'.repeat(100)}`)).status).toBe(400);
});

test("a namespace's expressions take no steps from another one on the same host", async () => {
  expect((await lab.echo('shared', `/${letters.repeat(3)}`)).name).toBe('a');
  expect((await lab.echo('shared', '/blog/a1/1-599')).name).toBe('b');
});

test('expressions for other paths do not shorten the URLs that a host accepts', async () => {
  expect((await lab.echo('services', `/verify/${letters}`)).name).toBe('a');
  expect((await lab.echo('services', `/service299/${letters}`)).name).toBe('b');
});

test('a route with too many conditional rules is reported, and its requests reach no other route', async () => {
  expect(lab.report?.status).toMatchObject({ faults: { large: expect.stringContaining('more than 1200') } });
  expect((await lab.get('large', '/1200')).status).toBe(500);
  expect((await lab.echo('large', '/other')).name).toBe('a');
});

test('long URLs and cookies pass ordinary expressions', async () => {
  const long = letters.repeat(2);
  const serviceOf = async (path: string, cookie: string) =>
    (await lab.echo('ordinary', path, { headers: { cookie } })).name;
  expect(await serviceOf(`/${long}`, long)).toBe('a');
  expect(await serviceOf(`/api/${long}`, long)).toBe('b');
  expect(await serviceOf(`/${long}`, `${long}; beta=1`)).toBe('b');
  expect((await lab.get('ordinary', `/${long}/old`)).headers.location).toBe(`http://ordinary/${long}/new`);
});

test('a namespace that keeps too many old workers loses its own streams', async () => {
  await using own = await ProxyLab.open();
  const streams = new Map<ServerResponse, string | undefined>();
  const service = await own.service('a', ({ headers }, response) => {
    streams.set(response, headers.host);
    response.on('close', () => streams.delete(response)).write('open');
  });
  for (let edit = 0; edit < oldWorkersMax + 4; edit += 1) {
    const header: RouteFilter = { type: 'requestHeaders', set: [{ name: 'edit', value: `${edit}` }] };
    await own.serve({ ...service, ...filtered('shop'), ...filteredInBlog('blog', header) });
    const headers = { host: edit === 0 || edit === oldWorkersMax - 1 ? 'shop' : 'blog', accept: 'text/event-stream' };
    const request = get({ host: '127.0.0.1', port: own.httpPort, headers, agent: false }).on('error', () => undefined);
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    response.resume();
  }
  await expect.poll(() => streams.size).toBe(oldWorkersMax + 1);
  expect([...streams.values()].filter((name) => name === 'shop')).toHaveLength(2);
  // If the master does not answer, the oldest worker stops.
  const masterPid = (await own.haproxy.masterPid()) ?? expect.unreachable();
  await stopSurplusWorkers(masterPid, () => Promise.reject(new Error('no answer')), realWorld.timers);
  await expect.poll(() => [...streams.values()].filter((name) => name === 'shop')).toHaveLength(1);
  expect(streams.size).toBe(oldWorkersMax);
});
