import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { fallbackHosts } from '../../src/acme/certificate-secrets.ts';
import { createCaCertificate, generateKeyPair, issueCertificate } from '../../src/pki/x509.ts';

test('a failed order gives up only the wildcards that the present certificate lacks, until that nearly expires', async () => {
  const keys = await generateKeyPair();
  const profile = { commonName: 'ca', lifetimeMs: 86_400_000 };
  const issuer = { ...keys, certificate: await createCaCertificate(realWorld, keys, profile) };
  const own = { ...profile, organizations: [], usages: ['serverAuth' as const], alternativeNames: ['*.a.test'] };
  const chain = await issueCertificate(realWorld, issuer, keys.publicKey, own);
  const data = { 'tls.crt': btoa(chain), 'tls.key': btoa(keys.privateKey) };
  const secret = { apiVersion: 'v1', kind: 'Secret', metadata: {}, data };
  const request = { hosts: ['*.a.test', '*.b.test', 'a.test'], coveredHosts: ['www.a.test', 'www.b.test'] };
  const exact = ['a.test', 'www.a.test', 'www.b.test'];
  expect(fallbackHosts(request, undefined, 0)).toEqual(exact);
  expect(fallbackHosts(request, secret, 0)).toEqual(['*.a.test', 'a.test', 'www.b.test']);
  expect(fallbackHosts(request, secret, Number.POSITIVE_INFINITY)).toEqual(exact);
  expect(fallbackHosts({ hosts: ['*.a.test', 'a.test'] }, secret, 0)).toEqual([]);
});
