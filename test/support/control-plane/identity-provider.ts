import { generateKeyPairSync, sign } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { realWorld } from '@berth/world';
import { createCertificateAuthority } from '../../../packages/control-plane/src/pki/certificate-authority.ts';
import { generateKeyPair } from '../../../packages/control-plane/src/pki/x509.ts';

export interface IdentityProvider extends Disposable {
  /** The fields of `issuer` in an AuthenticationConfiguration that lead to this provider. */
  readonly source: { readonly url: string; readonly discoveryURL: string; readonly certificateAuthority: string };
  token(claims: object): string;
}

/** An OpenID Connect provider on loopback. Its issuer is `name`, or else its own address. */
export async function openIdentityProvider(name?: string): Promise<IdentityProvider> {
  const ca = await createCertificateAuthority(realWorld);
  const { privateKey: key, publicKey } = await generateKeyPair();
  const cert = await ca.issue({ kind: 'server', name: 'id' }, publicKey, ['localhost']);
  const signing = generateKeyPairSync('ed25519');
  const keys = [signing.publicKey.export({ format: 'jwk' })];
  const server = createServer({ key, cert }).listen(0, 'localhost');
  await once(server, 'listening');
  const address = `https://localhost:${(server.address() as AddressInfo).port}`;
  const url = name ?? address;
  server.on('request', (_request, response) => response.end(JSON.stringify({ issuer: url, jwks_uri: address, keys })));
  return {
    source: { url, discoveryURL: `${address}/discovery`, certificateAuthority: ca.certificate },
    token(claims) {
      const parts = [{ alg: 'EdDSA' }, { iss: url, exp: Math.floor(Date.now() / 1000) + 3600, ...claims }];
      const text = parts.map((part) => Buffer.from(JSON.stringify(part)).toString('base64url')).join('.');
      return `${text}.${sign(null, Buffer.from(text), signing.privateKey).toString('base64url')}`;
    },
    [Symbol.dispose]: () => void server.close(),
  };
}
