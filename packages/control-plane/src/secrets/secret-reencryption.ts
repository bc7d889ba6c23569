import type { Fence, KeyValue, Store } from '@berth/store';
import { encryptionKeyId } from './encrypted-value.ts';
import { type SecretEncryption, secretRange } from './secret-encryption.ts';

export interface SecretCount {
  readonly all: number;
  /** The number of Secrets that are encrypted with the given key. */
  readonly encrypted: number;
}

export interface ReencryptionOptions {
  /** The underlying store, in which Secrets are encrypted. */
  readonly store: Store;
  readonly encryption: SecretEncryption;
  /** The id of the target key, which must be the key for new writes. */
  readonly key: string;
  readonly fence: Fence;
  readonly serverName: string;
}

const pageKeys = 64;

export async function countSecrets(store: Store, key: string): Promise<SecretCount> {
  let all = 0;
  let encrypted = 0;
  for await (const kv of storedSecrets(store)) {
    all += 1;
    if (encryptionKeyId(kv.value) === key) encrypted += 1;
  }
  return { all, encrypted };
}

/** Re-encrypts, one by one, every Secret that does not use the key. Resolves to their number. */
export async function reencryptSecrets({
  fence,
  key,
  encryption,
  serverName,
  store,
}: ReencryptionOptions): Promise<number> {
  let count = 0;
  for await (const kv of storedSecrets(store)) {
    if (encryptionKeyId(kv.value) === key) continue;
    count += 1;
    const { value } = encryption.open(kv);
    // A failed comparison is harmless: a concurrent write uses the same key.
    await store.txn({
      compare: [{ key: kv.key, target: 'mod', is: '=', revision: kv.modRevision }],
      success: [{ kind: 'put', key: kv.key, value: encryption.encrypt(kv.key, value) }],
      fence,
      cause: `server:${serverName}`,
    });
  }
  return count;
}

async function* storedSecrets(store: Store): AsyncGenerator<KeyValue> {
  let { from } = secretRange;
  for (;;) {
    const { kvs, more } = await store.range({
      ...secretRange,
      from,
      limit: pageKeys,
      consistency: { kind: 'linearizable' },
    });
    yield* kvs;
    const last = kvs.at(-1);
    if (!more || last === undefined) return;
    from = `${last.key}\u0001`;
  }
}
