import { createPrivateKey, createPublicKey, generateKeyPairSync, type KeyObject, sign } from 'node:crypto';
import { pemText } from '@berth/api';
import { der } from './der.ts';

const commonName = '2.5.4.3';

/** A fresh ECDSA P-256 key, PKCS #8 in PEM. */
export function newPrivateKey(): string {
  return generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({
    type: 'pkcs8',
    format: 'pem',
  }) as string;
}

/** The hash and the signature algorithm identifier for a key type (RFC 5758, 8410). */
interface Signing {
  readonly hash: string | null;
  readonly algorithm: Uint8Array;
}

const ecSigning: Readonly<Record<string, Signing>> = {
  prime256v1: { hash: 'sha256', algorithm: der.sequence(der.objectId('1.2.840.10045.4.3.2')) },
  secp384r1: { hash: 'sha384', algorithm: der.sequence(der.objectId('1.2.840.10045.4.3.3')) },
  secp521r1: { hash: 'sha512', algorithm: der.sequence(der.objectId('1.2.840.10045.4.3.4')) },
};
const rsaSigning: Signing = {
  hash: 'sha256',
  algorithm: der.sequence(der.objectId('1.2.840.113549.1.1.11'), der.nothing()),
};
const edwardsSigning: Signing = { hash: null, algorithm: der.sequence(der.objectId('1.3.101.112')) };

function signingOf({ asymmetricKeyDetails, asymmetricKeyType }: KeyObject): Signing {
  if (asymmetricKeyType === 'rsa') return rsaSigning;
  if (asymmetricKeyType === 'ed25519') return edwardsSigning;
  const signing = ecSigning[asymmetricKeyDetails?.namedCurve ?? ''];
  if (signing === undefined)
    throw new Error(`cannot sign a certificate request with a key of type ${asymmetricKeyType}`);
  return signing;
}

/**
 * A certificate request (PKCS #10, RFC 2986) in DER. Servers use only the public key and the proof of possession. The
 * subject name is informational.
 */
export function signedRequest(privateKey: KeyObject, name?: string): Buffer {
  const publicKey = createPublicKey(privateKey).export({ type: 'spki', format: 'der' });
  const names = name === undefined ? [] : [der.set(der.sequence(der.objectId(commonName), der.text(name)))];
  const info = der.sequence(der.zero(), der.sequence(...names), publicKey, der.context(0));
  const { algorithm, hash } = signingOf(privateKey);
  return Buffer.from(der.sequence(info, algorithm, der.bits(sign(hash, info, privateKey))));
}

/** Like `signedRequest`, but in PEM. */
export function certificateRequest(privateKeyPem: string, name: string): string {
  const request = signedRequest(createPrivateKey(privateKeyPem), name);
  return pemText('CERTIFICATE REQUEST', request.toString('base64'));
}
