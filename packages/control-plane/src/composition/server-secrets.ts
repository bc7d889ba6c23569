import type { MemberAddress, Store } from '@berth/store';
import { serverList } from '../cluster/server-list.ts';
import { encryptedStore } from '../secrets/encrypted-store.ts';
import { newSecretKey, secretKey } from '../secrets/encrypted-value.ts';
import { KeyRing, setAsideDamagedKeyRing } from '../secrets/key-ring.ts';
import { KeyRotation } from '../secrets/key-rotation.ts';
import { SecretEncryption } from '../secrets/secret-encryption.ts';
import { fetchFromPeers } from './peer-requests.ts';
import type { ServerContext } from './server-context.ts';

/** Encryption of Secrets at rest. */
export interface ServerSecrets {
  readonly ring: KeyRing;
  readonly rotation: KeyRotation;
  /** The store for all other code. It encrypts Secrets before they reach the underlying store. */
  readonly store: Store;
}

export async function openSecrets(
  context: ServerContext,
  store: Store,
  self: MemberAddress,
  starting: AsyncDisposableStack,
): Promise<ServerSecrets> {
  const { dataDirectory, log, options, world } = context;
  const keptAs = store.status().members.length > 1 ? await setAsideDamagedKeyRing(dataDirectory.dataDir) : undefined;
  if (keptAs !== undefined)
    log.warn({ keptAs }, 'secret-keys.json is damaged: its keys are fetched from the other servers');
  const ring = await KeyRing.open(dataDirectory.dataDir);
  if (dataDirectory.origin === 'founded' && ring.writing === undefined && (await isEmpty(store))) {
    const key = newSecretKey(world.random);
    await ring.addKey(key);
    await ring.writeWith(key.id);
  }
  const encryption = new SecretEncryption(ring, world.random);
  const members = () => serverList(store, self);
  const { everyMs = 0, keep = 0 } = options.snapshots ?? {};
  const rotation = starting.use(
    new KeyRotation({
      store,
      world,
      ring,
      encryption,
      log,
      formerKeyMs: everyMs * keep,
      serverName: self.name,
      servers: () => members().map(({ name }) => name),
      fetchKey: (id) =>
        fetchFromPeers(context, members(), `/berth/v1/secret-keys/${id}`, (body) => {
          const key = secretKey(Buffer.from((body as { readonly key: string }).key, 'base64'));
          return key.id === id ? key : undefined;
        }),
    }),
  );
  return { ring, rotation, store: encryptedStore(store, encryption) };
}

/** In a new cluster, encryption can start immediately, because no other server lacks the key. */
async function isEmpty(store: Store): Promise<boolean> {
  const { count } = await store.range({ from: '/', to: '0', countOnly: true, consistency: { kind: 'local' } });
  return count === 0;
}
