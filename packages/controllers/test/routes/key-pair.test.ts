import { generateKeyPairSync } from 'node:crypto';
import { pemText } from '@berth/api';
import { expect, test } from 'vitest';
import { certificatePem, tlsData } from '../../../../test/support/controllers/test-certificate.ts';
import { der } from '../../../node-agent/src/identity/der.ts';
import { keyPairIn } from '../../src/routes/inputs/key-pair.ts';
import { RouteCluster } from './route-cluster.ts';

const cluster = new RouteCluster();
const pairOf = (chainPem: string, keyPem?: string | Buffer) =>
  keyPairIn(cluster, { apiVersion: 'v1', kind: 'Secret', metadata: {}, data: tlsData(chainPem, keyPem) });
const rsa = (modulusLength = 2048) => generateKeyPairSync('rsa', { modulusLength });
const ec = () => generateKeyPairSync('ec', { namedCurve: 'P-384' });

test.each([
  ['RSA', 'pkcs1', rsa],
  ['RSA', 'pkcs8', rsa],
  ['ECDSA', 'sec1', ec],
  ['ECDSA', 'pkcs8', ec],
] as const)('an %s key in the format %s must be unencrypted and belong to the certificate', (_name, type, generate) => {
  const keys = generate();
  const pem = certificatePem('web', { keys, names: ['Web.test'] });
  const format = { type, format: 'pem' } as const;
  expect(pairOf(pem, keys.privateKey.export(format))).toMatchObject({ names: new Set(['web.test']) });
  expect(pairOf(pem, generate().privateKey.export(format))).toContain('does not belong');
  expect(pairOf(pem, keys.privateKey.export({ ...format, cipher: 'aes-128-cbc', passphrase: 'test' }))).toContain(
    'encrypted',
  );
});

test('the chain must be complete, readable and in order', () => {
  const leaf = certificatePem('web', { issuer: 'ca', hasIssuerUrl: true });
  const issuer = certificatePem('CA', { issuer: 'root', keys: ec() });
  expect(pairOf(leaf + issuer)).toMatchObject({ defect: undefined });
  expect(pairOf(certificatePem('web', { issuer: 'private root' }))).toMatchObject({ defect: undefined });
  expect(pairOf(issuer + leaf)).toContain('wrong order');
  expect(pairOf(leaf + issuer.replace(/\n.*\n/, '\n'))).toContain('malformed certificate');
  for (const chain of [leaf, leaf + certificatePem('other')])
    expect(pairOf(chain)).toMatchObject({ defect: expect.stringContaining('incomplete chain') });
});

const pkcs8 = { type: 'pkcs8', format: 'pem' } as const;

test("a short key anywhere in the chain is refused, as the proxy's OpenSSL would", () => {
  const keys = rsa(1024);
  expect(pairOf(certificatePem('web', { keys }), keys.privateKey.export(pkcs8))).toContain('ee key too small');
  expect(pairOf(certificatePem('web') + certificatePem('ca', { keys }))).toContain('ca key too small');
});

test('long chains and large certificates are refused', () => {
  expect(pairOf(certificatePem('web').repeat(16))).toMatchObject({ notBeforeMs: 0, notAfterMs: Date.UTC(2200) });
  expect(pairOf(certificatePem('web').repeat(17))).toContain('has 17 certificates');
  const names = Array.from({ length: 3_000 }, (_, at) => `host-${at}.test`);
  expect(pairOf(certificatePem('web', { names }).repeat(3))).toContain('the limits are');
});

test('an RSA key with which handshakes would be slow is refused', () => {
  const jwk = rsa().privateKey.export({ format: 'jwk' });
  const fields = ['n', 'e', 'd', 'p', 'q', 'dp', 'dq', 'qi'] as const;
  const integer = (bytes: Buffer) => Buffer.of(2, ...der.sequence(Buffer.of(0), bytes).subarray(1));
  for (const field of fields) {
    const numbers = fields.map((each) =>
      each === field ? Buffer.alloc(1_100, 255) : Buffer.from(jwk[each] ?? '', 'base64url'),
    );
    const key = Buffer.from(der.sequence(der.zero(), ...numbers.map(integer))).toString('base64');
    expect(pairOf(certificatePem('web'), pemText('RSA PRIVATE KEY', key)), field).toContain('at most 8192 bits');
  }
});

test('a name that contains a comma does not count as two', () => {
  const pair = pairOf(certificatePem('web', { names: ['a.test, DNS:b.test, DNS:c.test', 'd.test'] }));
  expect(typeof pair === 'object' && ['b.test', 'd.test'].map((name) => pair.names.has(name))).toEqual([false, true]);
});

test('an RSA key of 16,384 bits is refused unread', () => {
  expect(pairOf(certificatePem('web'), pemText('PRIVATE KEY', 'A'.repeat(12_400)))).toContain('at most 8192 bits');
});
