import { type Kind, notFound, resourceVersionTooLarge } from '@berth/api';
import { type Consistency, type Store, StoreError } from '@berth/store';
import type { ObjectName } from '../registry.ts';
import { storageKey } from '../stored/resource-key.ts';
import type { StoredBytes } from '../stored/stored-bytes.ts';

/** Reads the stored bytes of one object. */
export async function readBytes(
  store: Store,
  kind: Kind,
  name: ObjectName,
  consistency: Consistency,
): Promise<StoredBytes> {
  try {
    const { kvs } = await store.range({ from: storageKey(kind, name), consistency });
    const [kv] = kvs;
    if (kv === undefined) throw notFound({ group: kind.group, resource: kind.plural }, name.name);
    return kv;
  } catch (error) {
    const early = error instanceof StoreError && error.code === 'not-yet' && consistency.kind === 'atLeast';
    if (early) throw resourceVersionTooLarge(String(consistency.revision), String(store.status().revision));
    throw error;
  }
}
