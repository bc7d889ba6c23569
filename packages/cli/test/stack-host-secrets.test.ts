import { generateKeyPairSync } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Ingress, Secret } from '@berth/api';
import { convertSingleFile } from '@berth/stack';
import { temporaryDirectory } from '@berth/testing';
import { expect, test } from 'vitest';
import { type CertificateDetails, certificatePem } from '../../../test/support/controllers/test-certificate.ts';
import { readStack } from '../src/stack/stack-project.ts';
import { recordingTerminal } from './cluster-fixture.ts';

// test/manual/recipes.test.ts covers what visitors see.

type Files = Readonly<Record<string, string | Uint8Array>>;

const keys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const key = String(keys.privateKey.export({ type: 'sec1', format: 'pem' }));
const leaf = (details: CertificateDetails = {}) => certificatePem('a', { keys, names: ['a.test'], ...details });
const login = { host: 'a.test', basic_auth: { user: 'team', secret: 'word' } };
const secure = { host: 'a.test', certificate: { chain: 'chain', key: 'key' } };

/** `hosts` has the value of `x-berth-host` for each service. */
async function converted(hosts: readonly unknown[], changed: Files = {}) {
  await using directory = await temporaryDirectory('hosts');
  const files = { word: 'hunter2', chain: leaf(), key, ...changed };
  const services = hosts.map((each, index) => [`s${index}`, { image: 'web', 'x-berth-host': each }]);
  const secrets = {
    ...Object.fromEntries(Object.keys(files).map((file) => [file, { file }])),
    far: { external: true },
  };
  const compose = JSON.stringify({ services: Object.fromEntries(services), secrets });
  for (const [name, content] of Object.entries({ ...files, compose }))
    await writeFile(join(directory.path, name), content);
  const terminal = recordingTerminal();
  const flags = { composeFile: [join(directory.path, 'compose')] };
  const stack = await readStack('shop', flags, terminal, { hasLocalNodes: false, isFinal: true });
  const all = <T>(kind: string) => (stack?.shared ?? []).filter((each) => each.kind === kind) as T[];
  const dataOf = (name: string) =>
    all<Secret>('Secret')
      .flatMap(({ data }) => data?.[name] ?? [])
      .map(atob);
  return { stack, messages: terminal.take().err.join('\n'), ingresses: all<Ingress>('Ingress'), dataOf };
}

test.each<[unknown, Files, string]>([
  [login, { word: '' }, 'secrets.word is empty'],
  [login, { word: '\ufeff \r\n' }, 'secrets.word is empty'],
  [login, { word: 'hunter2\nmore' }, 'has several lines'],
  [login, { word: 'hunter2'.repeat(20) }, 'is too long'],
  [login, { word: 'hunter2 \n' }, 'begins or ends with a space'],
  [login, { word: 'team:$apr1$hunter2x$2bM4rBvXkq0L5mZ9yQe1A.\n' }, 'has a hash from htpasswd'],
  [login, { word: '$$2y$$05$$hunter2hunter2hunter2hunter2' }, 'has a hash from htpasswd'],
  [login, { word: 'team:{SHA}hunter2hunter2hunter2hunter=' }, 'has a hash from htpasswd'],
  [{ ...login, basic_auth: null }, {}, 'expected a map with user and secret, got no value'],
  [{ ...login, basic_auth: '' }, {}, 'expected a map with user and secret'],
  [{ ...login, basic_auth: 'team:hunter2' }, {}, 'expected a map with user and secret'],
  [{ ...login, basic_auth: { team: 'hunter2' } }, {}, 'got another key'],
  [{ ...login, basic_auth: { user: 'team', secret: '' } }, {}, 'secret: expected a name, got no value'],
  [{ ...login, basic_auth: { user: 'team', secret: 'hunter2' } }, {}, 'top-level secrets (word, chain, key, far)'],
  [{ ...login, basic_auth: { user: 'team:hunter2', secret: 'word' } }, {}, 'user: expected a name of at most 64'],
  [{ ...login, basic_auth: { user: 'team', secret: 'far' } }, {}, 'secrets.far is external'],
  [[login, { host: 'a.test', path: '/api' }], {}, 'a.test/api would be open, although a.test/ has a password'],
  [[{ ...login, host: '*.test' }, 'a.test'], {}, 'a.test/ would be open'],
  [secure, { chain: leaf({ untilMs: Date.UTC(2020, 0) }) }, 'expired at 2020-01-01T00:00:00Z'],
  [secure, { chain: leaf({ fromMs: Date.UTC(2190, 0) }) }, 'is not valid before 2190'],
  [secure, { chain: leaf({ names: ['b.test', '*.a.test'] }) }, 'is for b.test, *.a.test; expected one for a.test'],
  [{ ...secure, redirect_from: 'www.a.test' }, {}, 'expected one for www.a.test'],
  [
    secure,
    { chain: certificatePem('other') },
    'a key in secrets.key that does not belong to the certificate in secrets.chain',
  ],
  [secure, { chain: certificatePem('ca') + leaf() }, 'in the wrong order'],
  [secure, { chain: leaf() + certificatePem('ca').slice(0, 200) }, 'malformed certificate'],
  [secure, { chain: key }, 'secrets.chain has no line "-----BEGIN CERTIFICATE-----"'],
  [secure, { chain: Uint8Array.of(0x30, 0x82, 0xff) }, 'has binary data'],
  [
    secure,
    { key: keys.privateKey.export({ type: 'pkcs8', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'a' }) },
    'encrypted',
  ],
  [{ ...secure, https: false }, {}, 'a certificate needs HTTPS'],
  [
    [secure, { ...secure, path: '/a', certificate: { chain: 'chain', key: 'word' } }],
    {},
    'expected one certificate for a.test',
  ],
])('bad input %# is refused with its cause, and without a secret', async (host, files, cause) => {
  const { messages, stack } = await converted([host], files);
  expect(messages).toContain(cause);
  expect(messages).not.toMatch(new RegExp(`hunter2|${key.slice(40, 60).replaceAll('+', '.')}`));
  expect(stack).toBeUndefined();
});

test('a password file gives the same hash with any encoding and line end', async () => {
  const words = ['hunter2', '\ufeffhunter2\r\n', Buffer.from('\ufeffhunter2\r\n', 'utf16le')];
  const lines = await Promise.all(
    words.map(async (word) => (await converted([login], { word })).dataOf('auth').join()),
  );
  expect([...new Set(lines)]).toEqual([expect.stringMatching(/^team:\$6\$/)]);
});

test('paths outside a password, and those that are declared open, need none', async () => {
  const open = [
    { host: 'a.test', path: '/admin/health', basic_auth: false },
    { host: 'a.test', path: '/administer' },
    'a.test',
  ];
  const { ingresses } = await converted([{ ...login, path: '/admin' }, open]);
  expect(ingresses.map(({ metadata }) => metadata.annotations?.['nginx.ingress.kubernetes.io/auth-type'])).toEqual([
    'basic',
    undefined,
  ]);
});

test('one file may have the key, the chain and other text', async () => {
  const [own, issuer] = [leaf({ names: ['*.test'], issuer: 'ca' }), certificatePem('ca')];
  const all = `Bag Attributes\n-----BEGIN EC PARAMETERS-----\nBggqhkjOPQMBBw==\n-----END EC PARAMETERS-----\n${key}${own.trim()}${issuer}end`;
  const { dataOf } = await converted([secure], { chain: all, key: all });
  expect([dataOf('tls.crt'), dataOf('tls.key')]).toEqual([[own + issuer], [key]]);
});

test('a missing intermediate certificate causes a warning', async () => {
  const { messages, stack } = await converted([secure], { chain: leaf({ issuer: 'ca', hasIssuerUrl: true }) });
  expect([stack !== undefined, messages]).toEqual([true, expect.stringContaining('has an incomplete chain')]);
});

test('all services of a host use its certificate, and other hosts get an automatic one', async () => {
  const { ingresses } = await converted([[secure, 'b.test'], { host: 'a.test', path: '/api' }]);
  expect(
    ingresses.map(({ metadata, spec }) => [
      spec?.tls?.[0]?.secretName,
      metadata.annotations?.['kubernetes.io/tls-acme'],
    ]),
  ).toEqual([
    ['a.test-certificate', 'false'],
    ['b.test-tls', 'true'],
    ['a.test-certificate', 'false'],
  ]);
});

test('the dashboard refuses a password instead of leaving it out', () => {
  const text = JSON.stringify({
    services: { web: { image: 'web', 'x-berth-host': login } },
    secrets: { word: { environment: 'W' } },
  });
  const { errors } = convertSingleFile({ text, stack: 'a', namespace: 'a', variables: new Map([['W', 'hunter2']]) });
  expect(errors.map(({ message }) => message)).toEqual([expect.stringContaining('`berth stack deploy`')]);
});
