import { type ApiObject, type Kind, notFound } from '@berth/api';
import { type KeyValue, type Revision, type Store, StoreError } from '@berth/store';
import type { World } from '@berth/world';
import type { ObjectHistory } from '../contract/history.ts';
import type { KindDirectory } from '../contract/kind-directory.ts';
import { type ObjectName, Written } from '../contract/stored-object.ts';
import { storageKey } from '../stored/resource-key.ts';
import { toApiError } from '../stored/store-errors.ts';
import { convertOne } from '../versions/convert-objects.ts';
import { causeChain } from './cause-chain.ts';
import { readChanges } from './change-history.ts';
import { findMoment, oldestMoment } from './moment.ts';

export function openHistory(store: Store, world: World, kinds: KindDirectory): ObjectHistory {
  return {
    moment: (text, fresh) => withApiErrors(() => findMoment(store, text, fresh, world.clock.wallMs())),
    oldest: (notBefore) => withApiErrors(() => oldestMoment(store, notBefore)),
    read: <T extends ApiObject>(kind: Kind<T>, name: ObjectName, at: Revision) =>
      withApiErrors(async () => {
        const found = await valueAt(store, storageKey(kind, name), at);
        if (found === undefined) throw missing(kind, name);
        return new Written<T>(await convertOne(kind, found));
      }),
    changes: (request) => withApiErrors(() => readChanges(store, request)),
    causes: (kind, name, bounds) =>
      withApiErrors(async () => {
        const search = { ...bounds, from: storageKey(kind, name), limit: 1 };
        let found = await readChanges(store, search);
        while (found.changes.length === 0 && found.before !== undefined)
          found = await readChanges(store, { ...search, before: found.before });
        const [last] = found.changes;
        if (last === undefined) throw missing(kind, name);
        return await causeChain(store, kinds, last);
      }),
  };
}

function missing({ group, plural }: Kind, { name }: ObjectName): Error {
  return notFound({ group, resource: plural }, name);
}

async function withApiErrors<R>(run: () => Promise<R>): Promise<R> {
  try {
    return await run();
  } catch (error) {
    throw toApiError(error, 'read');
  }
}

/** Beyond this many versions of one key, a range read at the old revision is cheaper. */
const stepsMax = 200;

/**
 * Reads one key at a past revision by following its versions backwards. An object that rarely changes is found quickly,
 * regardless of the revision's age and of other writes since.
 */
async function valueAt(store: Store, key: string, at: Revision): Promise<KeyValue | undefined> {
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
