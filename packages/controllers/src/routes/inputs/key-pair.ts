import type { ProxyCertificate, Secret } from '@berth/api';
import { pemOf } from '@berth/proxy';
import { type CertificateFacts, type CompilerPorts, portsOf } from './compiler-ports.ts';
import type { RouteView } from './route-inputs.ts';

/** A certificate chain with its private key. */
export interface KeyPair extends CertificateFacts {
  readonly entry: ProxyCertificate;
}

const pairs = new WeakMap<Secret, KeyPair | string>();

/** A text says why no handshake can succeed. It follows the name of the Secret. */
export function keyPairIn(view: RouteView, secret: Secret): KeyPair | string {
  return parsedKeyPair(secret, portsOf(view));
}

/** Reads each version of a Secret once in a process. */
export function parsedKeyPair(secret: Secret, ports: CompilerPorts | undefined): KeyPair | string {
  const pair = pairs.get(secret) ?? parsePair(ports, secret);
  pairs.set(secret, pair);
  return pair;
}

function parsePair(ports: CompilerPorts | undefined, { data }: Secret): KeyPair | string {
  const [chainPem, keyText] = [pemOf(atob(data?.['tls.crt'] ?? ''), 'CERTIFICATE'), atob(data?.['tls.key'] ?? '')];
  if (chainPem === '' || !keyText.includes('PRIVATE KEY-----'))
    return 'must have a PEM certificate in tls.crt and its key in tls.key';
  const [keyPem = ''] = pemOf(keyText, '(?:RSA |EC )?PRIVATE KEY').split(/(?=-----BEGIN )/, 1);
  const facts = ports?.readKeyPair(chainPem, keyPem);
  if (facts === undefined) throw new Error('connectRouteCompiler was not called for this view');
  return typeof facts === 'string' ? facts : { ...facts, entry: { kind: 'certificate', chainPem, keyPem } };
}
