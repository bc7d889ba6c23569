import { type KeyValue, type Revision, type Store, StoreError } from '@berth/store';

/** Beyond this many versions of one key, a range read at the old revision is cheaper. */
const stepsMax = 200;

/**
 * Reads one key at a past revision by following its versions backwards. An object that rarely changes is found quickly,
 * regardless of the revision's age and of other writes since.
 */
export async function valueAt(store: Store, key: string, at: Revision): Promise<KeyValue | undefined> {
  const consistency = { kind: 'atLeast', revision: at } as const;
  let [version] = (await store.range({ from: key, consistency })).kvs;
  for (let steps = 0; version !== undefined && steps < stepsMax; steps++) {
    if (version.modRevision <= at) return version;
    version = await versionBefore(store, version);
  }
  // The key was deleted, recreated or changed very often.
  return (await store.range({ from: key, revision: at, consistency })).kvs[0];
}

async function versionBefore(store: Store, { key, modRevision }: KeyValue): Promise<KeyValue | undefined> {
  try {
    const [transaction] = (await store.history({ from: modRevision, limit: 1 })).transactions;
    if (transaction?.revision !== modRevision) return undefined;
    return transaction.events.find((event) => event.kind === 'put' && event.kv.key === key)?.previous;
  } catch (error) {
    if (error instanceof StoreError && error.code === 'compacted') return undefined;
    throw error;
  }
}
