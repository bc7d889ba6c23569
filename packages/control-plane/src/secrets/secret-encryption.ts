import { ApiError, resources } from '@berth/api';
import { parseStorageKey, storageRange } from '@berth/registry';
import type { KeyValue } from '@berth/store';
import type { Random } from '@berth/world';
import { decrypt, encrypt, encryptionKeyId } from './encrypted-value.ts';
import type { KeyRing } from './key-ring.ts';

/** Where Secrets are stored. */
export const secretRange: { readonly from: string; readonly to?: string } = storageRange(resources.secrets);

export function isSecretKey(key: string): boolean {
  return key.startsWith(secretRange.from);
}

/** Encrypts Secrets when they are written and decrypts them when they are read. */
export class SecretEncryption {
  readonly #ring: KeyRing;
  readonly #random: Pick<Random, 'bytes'>;
  /** Stored buffers are shared, so each is decrypted once and the plaintext is shared too. */
  readonly #opened = new WeakMap<Uint8Array, Uint8Array>();

  constructor(ring: KeyRing, random: Pick<Random, 'bytes'>) {
    this.#ring = ring;
    this.#random = random;
  }

  /** Returns the plaintext while some server could not decrypt it. */
  encrypt(key: string, value: Uint8Array): Uint8Array {
    const { writing } = this.#ring;
    return writing === undefined ? value : encrypt(key, value, writing, this.#random);
  }

  open<T extends KeyValue>(kv: T): KeyValue {
    const id = isSecretKey(kv.key) ? encryptionKeyId(kv.value) : undefined;
    if (id === undefined) return kv;
    const { createRevision, key, modRevision, version } = kv;
    return { key, value: this.#valueOf(kv, id), createRevision, modRevision, version };
  }

  #valueOf({ key, value }: KeyValue, id: string): Uint8Array {
    const known = this.#opened.get(value);
    if (known !== undefined) return known;
    const found = this.#ring.key(id);
    if (found === undefined && !this.#ring.isLost(id)) throw missingKey(key, id);
    const opened = found === undefined ? lostSecret(key, id) : decrypt(key, value, found);
    this.#opened.set(value, opened);
    return opened;
  }
}

function missingKey(key: string, id: string): ApiError {
  const { name, namespace } = parseStorageKey(key) ?? { name: key };
  return new ApiError(
    'InternalError',
    `Secret ${namespace}/${name} is encrypted with key ${id}, which this server does not have: copy pki/secret-keys.json from another server or a backup into its data directory`,
  );
}

/** An empty placeholder for a Secret whose key is lost, so that users can see, rewrite or delete it. */
function lostSecret(key: string, id: string): Uint8Array {
  const { name, namespace } = parseStorageKey(key) ?? { name: key };
  const annotations = { 'berth.dev/lost': `encrypted with key ${id}, which was lost` };
  const metadata = { name, namespace, uid: `lost-${id}`, creationTimestamp: '1970-01-01T00:00:00Z', annotations };
  return Buffer.from(JSON.stringify({ kind: 'Secret', apiVersion: 'v1', metadata, type: 'Opaque' }));
}
