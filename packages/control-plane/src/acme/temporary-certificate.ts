import type { PendingChallenge } from '@berth/api/ingress';
import { realWorld, type World } from '@berth/world';
import { createCaCertificate, generateKeyPair, issueCertificate } from '../pki/x509.ts';

const lifetimeMs = 86_400_000;

/** A certificate from an issuer that exists only for it. Authorities do not verify it when they follow a redirect. */
export async function temporaryCertificate(
  { clock }: Pick<World, 'clock'>,
  host: string,
): Promise<NonNullable<PendingChallenge['temporary']>> {
  const world = { ...realWorld, clock };
  const keys = await generateKeyPair();
  const certificate = await createCaCertificate(world, keys, { commonName: 'Berth temporary issuer', lifetimeMs });
  const chainPem = await issueCertificate(world, { ...keys, certificate }, keys.publicKey, {
    commonName: 'Berth ACME challenge',
    organizations: [],
    usages: ['serverAuth'],
    alternativeNames: [host],
    lifetimeMs,
  });
  return { host, chainPem, keyPem: keys.privateKey };
}
