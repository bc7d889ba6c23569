import { createCipheriv, createDecipheriv, createHash } from 'node:crypto';
import type { Random } from '@berth/world';

/** An AES-256 key. Its id is a prefix of its hash, so a key can be verified against its id. */
export interface SecretKey {
  /** 16 hexadecimal digits. */
  readonly id: string;
  readonly bytes: Uint8Array;
}

/** No JSON starts with this byte, which distinguishes encrypted values from older plaintext ones. */
const formatByte = 1;
const idBytes = 8;
const nonceBytes = 12;
const tagBytes = 16;
const keyBytes = 32;
const headBytes = 1 + idBytes + nonceBytes;
const cipher = 'aes-256-gcm';

export function newSecretKey(random: Pick<Random, 'bytes'>): SecretKey {
  return secretKey(random.bytes(keyBytes));
}

export function secretKey(bytes: Uint8Array): SecretKey {
  if (bytes.length !== keyBytes) throw new Error(`a key must be ${keyBytes} bytes long, this one has ${bytes.length}`);
  return {
    id: createHash('sha256')
      .update(bytes)
      .digest('hex')
      .slice(0, 2 * idBytes),
    bytes,
  };
}

/**
 * Encrypts a value as format byte, key id, nonce, ciphertext and tag. The storage key is authenticated, so the value
 * cannot be decrypted under another one.
 */
export function encrypt(
  storageKey: string,
  value: Uint8Array,
  key: SecretKey,
  random: Pick<Random, 'bytes'>,
): Uint8Array {
  const nonce = random.bytes(nonceBytes);
  const encryptor = createCipheriv(cipher, key.bytes, nonce).setAAD(Buffer.from(storageKey));
  const head = Buffer.concat([Uint8Array.of(formatByte), Buffer.from(key.id, 'hex'), nonce]);
  return Buffer.concat([head, encryptor.update(value), encryptor.final(), encryptor.getAuthTag()]);
}

/** Throws if the value was modified or moved to another storage key. */
export function decrypt(storageKey: string, value: Uint8Array, key: SecretKey): Uint8Array {
  const decryptor = createDecipheriv(cipher, key.bytes, value.subarray(1 + idBytes, headBytes), {
    authTagLength: tagBytes,
  });
  decryptor.setAAD(Buffer.from(storageKey)).setAuthTag(value.subarray(-tagBytes));
  return Buffer.concat([decryptor.update(value.subarray(headBytes, -tagBytes)), decryptor.final()]);
}

/** The id of the key that encrypted a stored value, or undefined if it is plaintext. */
export function encryptionKeyId(value: Uint8Array): string | undefined {
  if (value[0] !== formatByte || value.length < headBytes + tagBytes) return undefined;
  return Buffer.from(value.subarray(1, 1 + idBytes)).toString('hex');
}
