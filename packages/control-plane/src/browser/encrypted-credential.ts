import { createCipheriv, createDecipheriv, hkdfSync } from 'node:crypto';

/** A client certificate (DER) or a bearer token. */
export type Credential =
  { readonly kind: 'certificate'; readonly der: Buffer } | { readonly kind: 'token'; readonly text: string };

const cipher = 'aes-256-gcm';
const tagBytes = 16;
/** A fixed nonce is safe: each key is derived from a single-use secret and encrypts one message. */
const nonce = Buffer.alloc(12);

/** Encrypts a credential with a secret of which the store keeps only a hash. */
export function encrypt(credential: Credential, secret: string): string {
  const plain = credential.kind === 'token' ? credential.text : credential.der.toString('base64');
  const encryptor = createCipheriv(cipher, keyOf(secret), nonce);
  const sealed = [encryptor.update(`${credential.kind}:${plain}`, 'utf8'), encryptor.final(), encryptor.getAuthTag()];
  return Buffer.concat(sealed).toString('base64');
}

/** Throws if the credential was encrypted with another secret. */
export function decrypt(sealed: string, secret: string): Credential {
  const bytes = Buffer.from(sealed, 'base64');
  const decryptor = createDecipheriv(cipher, keyOf(secret), nonce, { authTagLength: tagBytes });
  decryptor.setAuthTag(bytes.subarray(-tagBytes));
  const plain = Buffer.concat([decryptor.update(bytes.subarray(0, -tagBytes)), decryptor.final()]).toString('utf8');
  const [, kind, text = ''] = /^(certificate|token):([\s\S]*)$/.exec(plain) ?? [];
  return kind === 'token' ? { kind, text } : { kind: 'certificate', der: Buffer.from(text, 'base64') };
}

function keyOf(secret: string): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, '', 'berth link into a browser', 32));
}
