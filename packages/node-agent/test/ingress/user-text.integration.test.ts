// Requires: haproxy, openssl

import type { ProxyRule } from '@berth/api';
import { routeFaults } from '@berth/proxy';
import * as fc from 'fast-check';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type Entries, host, ProxyLab, prefix, route, site } from '../../../../test/support/node-agent/proxy-lab.ts';

let lab: ProxyLab;
let good: Entries;

beforeAll(async () => {
  lab = await ProxyLab.open();
  good = { ...(await lab.service('a')), ...site('good.test', route('a')) };
});

afterAll(() => lab[Symbol.asyncDispose]());

const syntax = [
  ...' "\'\\#$%{}[](),;&|!*?=:-.ä€😀',
  '%[src]',
  '$' + '{HOME}',
  '%%',
  '%41',
  '\\x41',
  '\\1',
  ' if ',
  '-i',
  'a',
  'B',
];
const textOf = (units: readonly string[]) =>
  fc.string({ unit: fc.constantFrom(...units), minLength: 1, maxLength: 10 });
const printable = textOf(syntax).filter((text) => text.trim() === text);
const anything = textOf([...syntax, '\n', '\r', '\0', '\t', '/', '\nbackend x\n', '\ud800']);
const token = textOf([..."!#$%&'*+.^_`|~-aZ9"]);
/** Node reads and writes each byte of a header as one character. */
const asBytes = (text: string) => Buffer.from(text).toString('latin1');
/** Only the characters that a request line cannot contain are encoded. */
const asPath = (text: string) => text.replaceAll(/[^!-~]|[?#\\]|%(?![0-9A-F]{2})/giu, encodeURIComponent);

test('random text in matches, headers and paths arrives as that text', async () => {
  const samples = await fc.sample(fc.record({ name: token, value: printable, segment: printable }), { numRuns: 200 });
  const entries = samples.map(({ name, value, segment }, index): Entries => {
    const quoted = value.replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&');
    const rule: ProxyRule = prefix(`/p${segment}`, `r${index}`, {
      headers: [
        { name, type: 'exact', value },
        { name: 'pattern', type: 'regex', value: quoted },
      ],
      query: [{ name: name.replaceAll(/[&#]/g, 'q'), type: 'exact', value }],
    });
    const changes = { set: [{ name: `${name}-set`, value }] };
    const rewrite = { path: { type: 'prefix', from: `/p${segment}`, value: `/q${segment}` } } as const;
    return {
      ...host(`h${index}.test`, [rule]),
      [`r${index}`]: route('a', {
        filters: [
          { type: 'responseHeaders', ...changes },
          { type: 'requestHeaders', ...changes },
          { type: 'rewritePath', ...rewrite },
        ],
      }),
    };
  });
  await lab.serve(Object.assign({}, good, ...entries));
  expect(lab.warnings).toEqual([]);
  for (const [index, sample] of samples.entries()) {
    const { name, value, segment } = sample;
    const query = `?${name.replaceAll(/[&#]/g, 'q')}=${encodeURIComponent(value)}`;
    const send = (sent: string) =>
      lab.get(`h${index}.test`, `/p${asPath(segment)}/end${query}`, {
        headers: { [name]: asBytes(sent), pattern: asBytes(value) },
      });
    const { status, headers, body } = await send(value);
    expect(status, JSON.stringify(sample)).toBe(200);
    const echo = JSON.parse(body);
    const set = `${name}-set`.toLowerCase();
    expect([headers[set], echo.headers[set], echo.url.split('?')[0]]).toEqual([
      asBytes(value),
      asBytes(value),
      `/q${asPath(segment)}/end`,
    ]);
    expect((await send(`${value}x`)).status).toBe(404);
  }
});

test('random text in the pattern and location of a redirect arrives as that text', async () => {
  const samples = await fc.sample(printable, { numRuns: 100 });
  const entries = samples.map((text, index) => {
    const pattern = `^.*=${asPath(text).replaceAll(/[\\^$.*+?()[\]{}|]/g, '\\$&')}(.)$`;
    return site(
      `h${index}.test`,
      route('a', { filters: [{ type: 'redirectUrl', status: 302, pattern, value: `/$1${text}` }] }),
    );
  });
  await lab.serve(Object.assign({}, good, ...entries));
  for (const [index, text] of samples.entries())
    expect((await lab.get(`h${index}.test`, `/?a=${asPath(text)}z`)).headers.location).toBe(asBytes(`/z${text}`));
});

test('random text in every other field breaks no other route', async () => {
  const entries = (await fc.sample(anything, { numRuns: 25 })).flatMap((text, sample) => {
    const routes = [
      route('a', { filters: [{ type: 'requestHeaders', add: [{ name: text, value: 'v' }] }] }),
      route('a', { filters: [{ type: 'responseHeaders', set: [{ name: 'n', value: text }], remove: [text] }] }),
      route('a', { filters: [{ type: 'requestHeaders', set: [{ name: 'host', value: text }] }] }),
      route('a', { affinity: { type: 'hash', key: text } }),
      route('a', { affinity: { type: 'cookie', name: 'a', path: `/${text}` } }),
      route('a', { filters: [{ type: 'respond', status: 200, body: text, pathPattern: text }] }),
      route('a', { filters: [{ type: 'stripPrefix', prefixes: [text] }] }),
      route('a', { filters: [{ type: 'redirectUrl', status: 302, pattern: text, value: text }] }),
      route('a', { filters: [{ type: 'concurrencyLimit', requestsMax: 1, key: text, scope: text }] }),
      route('a', {
        filters: [{ type: 'basicAuth', realm: text, users: [{ name: text, hash: `{SHA}${'A'.repeat(27)}=` }] }],
      }),
      route('a', { filters: [{ type: 'rewritePath', path: { type: 'regex', pattern: text, value: text } }] }),
      route('a', { filters: [{ type: 'sources', allow: [text] }] }),
      route('a', { filters: [{ type: 'cors', allowOrigins: [`https://${text}`] }] }),
      route('a', { filters: [{ type: 'forwardAuth', url: `http://auth.test/${text}`, signInUrl: text }] }),
      route([{ weight: 1, service: { namespace: text, name: text, port: 80 }, tls: { serverName: text } }]),
      route([], { action: { type: 'redirect', status: 301, path: { type: 'full', value: `/${text}` } } }),
    ];
    return [
      ...routes.map((each, index) => site(`s${sample}-${index}.test`, each)),
      site(`${text}.test`, route('a')),
      host(`m${sample}.test`, [
        { route: text, path: { type: 'regex', value: text }, method: text },
        prefix(`/${text}`, text),
      ]),
      { [`c${text}`]: { kind: 'challenge', token: text, keyAuthorization: text } },
    ];
  });
  await lab.serve(Object.assign({}, ...entries, good));
  expect((await lab.echo('good.test', '/')).name).toBe('a');
  expect((await lab.get('unknown.test', '/')).status).toBe(404);
});

test('entries that only HAProxy rejects are left out, and their routes respond with 500', async () => {
  const [one, other] = [await lab.certificate('one.test'), await lab.certificate('other.test')];
  const bad: Entries = {
    ...site(
      'rewrite.test',
      route('a', { filters: [{ type: 'rewritePath', path: { type: 'regex', pattern: '/\\x{1000}', value: '/' } }] }),
    ),
    // RE2 accepts this code point, but PCRE without UTF mode does not.
    ...host('pattern.test', [
      { route: 'pattern', path: { type: 'regex', value: '/\\x{1000}' } },
      prefix('/', 'pattern'),
    ]),
    pattern: route('a'),
    mismatched: { ...one, keyPem: other.keyPem },
    'tls-one': { kind: 'tlsHost', frontend: 'tls', host: 'one.test', certificate: 'mismatched' },
  };
  expect(routeFaults(bad).size).toBe(0);
  lab.warnings.length = 0;
  await lab.serve({ ...good, ...bad });
  const statuses = await Promise.all(
    ['good', 'rewrite', 'pattern'].map(async (name) => (await lab.get(`${name}.test`, '/')).status),
  );
  expect(statuses).toEqual([200, 500, 500]);
  expect(lab.warnings.map((each) => (each as { entry: string }).entry).sort()).toEqual([
    'mismatched',
    'pattern',
    'route-rewrite.test',
  ]);
  await lab.serve({
    ...good,
    ...site('rewrite.test', route('a', { filters: [{ type: 'sources', allow: ['127.0.0.0/8'] }] })),
  });
  expect((await lab.get('rewrite.test', '/')).status).toBe(200);
});

test('a fault names the field, the value and what is expected', () => {
  const faulty = route('a', { filters: [{ type: 'requestHeaders', set: [{ name: 'X-A', value: 'a\r\nb' }] }] });
  expect(routeFaults({ faulty }).get('faulty')).toBe(
    'the value of header X-A is "a\\r\\nb", but must be text without control characters',
  );
});
