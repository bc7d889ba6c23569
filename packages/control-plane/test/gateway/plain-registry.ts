import { ApiError, kinds } from '@berth/api';
import { decodeStored, KindDirectory, type Registry, type StoredObject, storageKey, Written } from '@berth/registry';
import { type KeyValue, type Store, StoreError } from '@berth/store';
import type { ObjectRef } from '../../../../test/support/registry/plain-objects.ts';

export interface PlainRegistry extends Registry {
  /** Writes an object as it is, as a user would through the API. */
  put(ref: ObjectRef, object: Readonly<Record<string, unknown>>): Promise<StoredObject>;
  /** Removes an object at once. */
  remove(ref: ObjectRef): Promise<void>;
  /** Makes all later writes fail with this error, until it is called with `undefined`. */
  fail(error: ApiError | undefined): void;
  /** What was written through the registry, e.g. `status pods/default/web`. */
  readonly writes: readonly string[];
  /** The number of objects read. */
  readonly reads: number;
}

/**
 * A registry without validation or admission, which stores objects as they are, for testing the gateway in isolation.
 */
export function plainRegistry(store: Store): PlainRegistry {
  const writes: string[] = [];
  let failure: ApiError | undefined;
  let uids = 0;
  let reads = 0;

  const read = async (ref: ObjectRef): Promise<KeyValue | undefined> =>
    (await store.range({ from: storageKey(ref, ref), consistency: { kind: 'linearizable' } })).kvs[0];

  const write = async (ref: ObjectRef, object: unknown, from: KeyValue | undefined): Promise<StoredObject> => {
    const { metadata, ...rest } = object as StoredObject;
    const { resourceVersion: _version, ...meta } = metadata;
    const value = Buffer.from(JSON.stringify({ ...rest, metadata: meta }));
    const response = await store.txn({
      compare: [
        {
          key: storageKey(ref, ref),
          target: 'mod',
          is: '=',
          revision: from?.modRevision ?? (0 as KeyValue['modRevision']),
        },
      ],
      success: [{ kind: 'put', key: storageKey(ref, ref), value }],
    });
    if (!response.succeeded)
      throw new ApiError(from === undefined ? 'AlreadyExists' : 'Conflict', storageKey(ref, ref));
    return decodeStored({ value, modRevision: response.revision });
  };

  const attempt = async <T>(entry: string, run: () => Promise<T>): Promise<T> => {
    if (failure !== undefined) throw failure;
    writes.push(entry);
    try {
      return await run();
    } catch (error) {
      throw error instanceof StoreError ? new ApiError('ServiceUnavailable', error.message) : error;
    }
  };

  const unused = (): never => {
    throw new Error('the gateway does not use this method');
  };

  return {
    writes,
    get history() {
      return unused();
    },
    get reads() {
      return reads;
    },
    fail: (error) => {
      failure = error;
    },
    async put(ref, object) {
      const current = await read(ref);
      const metadata = {
        name: ref.name,
        ...(ref.namespace === undefined ? {} : { namespace: ref.namespace }),
        uid: current === undefined ? `uid-${++uids}` : decodeStored(current).metadata.uid,
        creationTimestamp: '2026-01-01T00:00:00Z',
        ...(object['metadata'] as object | undefined),
      };
      return await write(ref, { ...object, metadata }, current);
    },
    async remove(ref) {
      await store.txn({ compare: [], success: [{ kind: 'delete', from: storageKey(ref, ref) }] });
    },
    async read(kind, name) {
      const kv = await read({ ...name, resource: kind.resource });
      reads += 1;
      if (kv === undefined) throw new ApiError('NotFound', storageKey(kind, name));
      return new Written(kv);
    },
    create(kind, namespace, object) {
      const name = (object as StoredObject).metadata.name;
      const ref: ObjectRef = { resource: kind.resource, name, ...(namespace === undefined ? {} : { namespace }) };
      return attempt(`create ${kind.resource}/${name}`, async () => {
        if ((await read(ref)) !== undefined) throw new ApiError('AlreadyExists', storageKey(ref, ref));
        await this.put(ref, object as Record<string, unknown>);
        return await this.read(kind, ref, { kind: 'linearizable' });
      });
    },
    modify(kind, name, part, change) {
      const ref: ObjectRef = { ...name, resource: kind.resource };
      return attempt(`${part} ${storageKey(ref, ref).slice('/registry/'.length)}`, async () => {
        const kv = await read(ref);
        if (kv === undefined) throw new ApiError('NotFound', storageKey(ref, ref));
        const next = change(new Written<never>(kv).object());
        if (next === undefined) return { kind: 'unchanged', written: new Written(kv) };
        await write(ref, next, kv);
        return { kind: 'stored', written: new Written((await read(ref)) ?? kv) };
      });
    },
    delete(kind, name, { preconditions }) {
      const ref: ObjectRef = { ...name, resource: kind.resource };
      return attempt(`delete ${storageKey(ref, ref).slice('/registry/'.length)}`, async () => {
        const kv = await read(ref);
        if (kv === undefined) throw new ApiError('NotFound', storageKey(ref, ref));
        if (preconditions?.uid !== undefined && preconditions.uid !== decodeStored(kv).metadata.uid)
          throw new ApiError('Conflict', 'uid');
        await store.txn({ compare: [], success: [{ kind: 'delete', from: storageKey(ref, ref) }] });
        return { kind: 'deleted', written: new Written(kv) };
      });
    },
    kinds: new KindDirectory(kinds),
    steps: { next: async () => undefined },
    isCongested: () => false,
    list: unused,
    replace: unused,
    apply: unused,
    patch: unused,
    deleteAll: unused,
    scale: unused,
    applyScale: unused,
    bind: unused,
    evict: unused,
    admitConnection: unused,
    finalizeNamespace: unused,
  };
}
