import { createECDH, createPrivateKey, createPublicKey, hkdfSync, type KeyObject } from 'node:crypto';
import { type Issuer, publicKeyHash } from '../pki/x509.ts';

/** A key that signs tokens of service accounts. */
export interface TokenKey {
  /** The `kid` header of the tokens that it signs. */
  readonly id: string;
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
}

const curve = 'prime256v1';
/** Number of points of P-256 (FIPS 186-5). */
const order = 0xffffffff00000000ffffffffffffffffbce6faada7179e84f3b9cac2fc632551n;
const purpose = 'berth: tokens of service accounts, 1';
/** 64 bits more than the order has, so that every key is as likely as any other. */
const seedBytes = 40;

/**
 * Derives the token signing key from a CA key. Every server derives the same key, nothing is stored, and a CA rotation
 * rotates this key too.
 */
export function tokenKeyOf({ privateKey }: Pick<Issuer, 'privateKey'>): TokenKey {
  const { d = '' } = createPrivateKey(privateKey).export({ format: 'jwk' });
  const seed = Buffer.from(hkdfSync('sha256', Buffer.from(d, 'base64url'), '', purpose, seedBytes));
  const scalar = (BigInt(`0x${seed.toString('hex')}`) % (order - 1n)) + 1n;
  const secret = Buffer.from(scalar.toString(16).padStart(64, '0'), 'hex');
  const exchange = createECDH(curve);
  exchange.setPrivateKey(secret);
  const point = exchange.getPublicKey();
  const text = (bytes: Buffer): string => bytes.toString('base64url');
  const own = createPrivateKey({
    format: 'jwk',
    key: { kty: 'EC', crv: 'P-256', d: text(secret), x: text(point.subarray(1, 33)), y: text(point.subarray(33)) },
  });
  const publicKey = createPublicKey(own);
  return {
    id: publicKeyHash(publicKey.export({ type: 'spki', format: 'pem' }).toString()),
    privateKey: own,
    publicKey,
  };
}
