import { generateKeyPairSync, X509Certificate } from 'node:crypto';
import { rootCertificates } from 'node:tls';
import { pemText } from '@berth/api';
import { expect, test } from 'vitest';
import { certificatePem, tlsData } from '../../../../test/support/controllers/test-certificate.ts';
import { keyPairIn } from '../../src/routes/inputs/key-pair.ts';

const pairOf = (chainPem: string, keyPem?: string | Buffer) =>
  keyPairIn({ apiVersion: 'v1', kind: 'Secret', metadata: {}, data: tlsData(chainPem, keyPem) });
const rsa = (modulusLength = 1024) => generateKeyPairSync('rsa', { modulusLength });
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

test('the keys and dates of the public root certificates are read as OpenSSL reads them', () => {
  for (const pem of rootCertificates) {
    const { publicKey, validFromDate, validToDate } = new X509Certificate(pem);
    expect(pairOf(pem)).toContain('does not belong');
    if (publicKey.asymmetricKeyType !== 'rsa') continue;
    // A private key begins with a version, which the fields of the public key follow.
    const fields = Buffer.concat([Buffer.of(2, 1, 0), publicKey.export({ type: 'pkcs1', format: 'der' }).subarray(4)]);
    const key = Buffer.concat([Buffer.of(0x30, 0x82, fields.length >> 8, fields.length), fields]);
    expect(pairOf(pem, pemText('RSA PRIVATE KEY', key.toString('base64')))).toMatchObject({
      notBeforeMs: validFromDate.getTime(),
      notAfterMs: validToDate.getTime(),
      defect: undefined,
    });
  }
});
