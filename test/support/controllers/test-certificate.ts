import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { pemText } from '@berth/api';
import { der } from '../../../packages/node-agent/src/identity/der.ts';

export interface CertificateDetails {
  readonly names?: readonly string[];
  readonly issuer?: string;
  readonly hasIssuerUrl?: boolean;
  readonly fromMs?: number;
  readonly untilMs?: number;
  readonly keys?: { readonly publicKey: KeyObject; readonly privateKey: KeyObject };
}

const usualKeys = generateKeyPairSync('ec', { namedCurve: 'P-256' });
const { bits, context, objectId, sequence, set, text, zero } = der;
const tagged = (tag: number, bytes: Uint8Array): Uint8Array => Uint8Array.of(tag, ...sequence(bytes).subarray(1));
const nameOf = (name: string): Uint8Array => sequence(set(sequence(objectId('2.5.4.3'), text(name))));
const timeOf = (ms: number): Uint8Array =>
  tagged(0x18, Buffer.from(new Date(ms).toISOString().replaceAll(/[-T:]|\.\d+/g, '')));
const extension = (id: string, items: readonly Uint8Array[]): Uint8Array =>
  sequence(objectId(id), tagged(0x04, sequence(...items)));

/** A certificate that OpenSSL reads, but whose signature is wrong. */
export function certificatePem(subject: string, details: CertificateDetails = {}): string {
  const {
    fromMs = 0,
    issuer = subject,
    keys = usualKeys,
    names = ['*.test', '*.example.test'],
    untilMs = Date.UTC(2200),
  } = details;
  const algorithm = sequence(objectId('1.2.840.10045.4.3.2'));
  const issuerUrl = sequence(objectId('1.3.6.1.5.5.7.48.2'), tagged(0x86, Buffer.from('http://ca.test/')));
  const extensions = [
    extension(
      '2.5.29.17',
      names.map((name) => tagged(0x82, Buffer.from(name))),
    ),
    ...(details.hasIssuerUrl ? [extension('1.3.6.1.5.5.7.1.1', [issuerUrl])] : []),
  ];
  const content = sequence(
    context(0, Uint8Array.of(2, 1, 2)),
    zero(),
    algorithm,
    nameOf(issuer),
    sequence(timeOf(fromMs), timeOf(untilMs)),
    nameOf(subject),
    keys.publicKey.export({ type: 'spki', format: 'der' }),
    context(3, sequence(...extensions)),
  );
  return pemText('CERTIFICATE', Buffer.from(sequence(content, algorithm, bits(zero()))).toString('base64'));
}

/** The data of a TLS Secret. The default key belongs to the certificates that were made without `keys`. */
export function tlsData(
  chainPem: string,
  keyPem: string | Buffer = usualKeys.privateKey.export({ type: 'pkcs8', format: 'pem' }),
): Record<string, string> {
  return { 'tls.crt': btoa(chainPem), 'tls.key': btoa(keyPem.toString()) };
}
