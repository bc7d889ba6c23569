import type { ProxyCertificate, Secret } from '@berth/api';
import { pemOf } from '@berth/proxy';
import { type CertificateFacts, portsOf } from './compiler-ports.ts';
import type { RouteView } from './route-inputs.ts';

/** A certificate chain with its private key. */
export interface KeyPair extends CertificateFacts {
  readonly entry: ProxyCertificate;
}

const pairs = new WeakMap<Secret, KeyPair | string>();

/** A text says why no handshake can succeed. It follows the name of the Secret. */
export function keyPairIn(view: RouteView, secret: Secret): KeyPair | string {
  const pair = pairs.get(secret) ?? parsePair(view, secret);
  pairs.set(secret, pair);
  return pair;
}

function parsePair(view: RouteView, { data }: Secret): KeyPair | string {
  const [chainPem, keyText] = [pemOf(atob(data?.['tls.crt'] ?? ''), 'CERTIFICATE'), atob(data?.['tls.key'] ?? '')];
  if (chainPem === '' || !keyText.includes('PRIVATE KEY-----'))
    return 'must have a PEM certificate in tls.crt and its key in tls.key';
  const [keyPem = ''] = pemOf(keyText, '(?:RSA |EC )?PRIVATE KEY').split(/(?=-----BEGIN )/, 1);
  const facts = portsOf(view)?.readKeyPair(chainPem, keyPem);
  if (facts === undefined) throw new Error('connectRouteCompiler was not called for this view');
  return typeof facts === 'string' ? facts : { ...facts, entry: { kind: 'certificate', chainPem, keyPem } };
}
