import { generateKeyPair, type KeyObject } from 'node:crypto';
import { promisify } from 'node:util';
import { signedRequest } from './certificate-request.ts';

const generate = promisify(generateKeyPair);

const makers: Readonly<Record<string, () => Promise<{ readonly privateKey: KeyObject }>>> = {
  RSA3072: () => generate('rsa', { modulusLength: 3072 }),
  RSA4096: () => generate('rsa', { modulusLength: 4096 }),
  ECDSAP256: () => generate('ec', { namedCurve: 'P-256' }),
  ECDSAP384: () => generate('ec', { namedCurve: 'P-384' }),
  ECDSAP521: () => generate('ec', { namedCurve: 'P-521' }),
  ED25519: () => generate('ed25519'),
};

/** `type` is the `keyType` of a volume, e.g. `ECDSAP256`. */
export async function newPodKey(type: string): Promise<KeyObject> {
  const make = makers[type];
  if (make === undefined) throw new Error(`unsupported key type ${JSON.stringify(type)}`);
  return (await make()).privateKey;
}

/** A certificate request (PKCS #10, DER) with an empty subject, as proof of possession of the key. */
export function podKeyProof(privateKey: KeyObject): Buffer {
  return signedRequest(privateKey);
}
