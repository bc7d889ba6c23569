import { type ApiObject, hasScript, type Kind, resources, scriptPods } from '@berth/api';
import {
  type Consistency,
  type KeyValue,
  prefixRange,
  type Revision,
  type Store,
  type StoreEvent,
  type WatchEnd,
} from '@berth/store';
import type { World } from '@berth/world';
import type { StoredObject } from '../contract/stored-object.ts';
import { decodeStored, releaseDecoded } from '../contract/stored-object.ts';
import { objectKey, parseStorageKey } from '../stored/resource-key.ts';
import { type ChangeFilter, ChangeListeners } from './change-listeners.ts';
import { type KindCache, ObjectIndex } from './object-index.ts';

/** A change of one object. `before` is absent for a creation, `after` for a deletion. */
export interface ObjectChange {
  /** `pods`, `deployments.apps`. */
  readonly resource: string;
  /** `namespace/name`, or `name` for cluster-scoped kinds. */
  readonly key: string;
  readonly before?: StoredObject;
  readonly after?: StoredObject;
  readonly revision: Revision;
}

/**
 * This server's cache of all objects: parsed, frozen and indexed, with lists sorted by key. Controllers, the gateway
 * and the scheduler read it. It may lag behind the store, but is always a consistent snapshot.
 */
export interface ObjectCache extends AsyncDisposable {
  /** The cache contains all changes up to this revision. */
  readonly revision: Revision;
  /** Whether the initial list is complete. Controllers wait for it. */
  readonly synced: boolean;
  /**
   * A live view of all objects of a kind; always the same instance. Pass the resource name if the type does not matter.
   */
  of<T extends ApiObject>(kind: Kind<T>): KindCache<T>;
  of(resource: string): KindCache<ApiObject>;
  /** Objects of any kind with any owner reference to this uid. */
  dependentsOf(uid: string): readonly { readonly resource: string; readonly object: StoredObject }[];
  /** Object counts by resource, for every resource that has been requested or seen. */
  counts(): ReadonlyMap<string, number>;
  /** Calls the listener for the future changes that pass the filter, in revision order, after the cache has applied it. */
  onChange(listener: (change: ObjectChange) => void, filter?: ChangeFilter): Disposable;
  /** Resolves once the cache has reached `revision`; rejects with the signal's reason. */
  waitFor(revision: Revision, signal?: AbortSignal): Promise<void>;
}

export interface ObjectCacheOptions {
  readonly store: Store;
  readonly world: World;
  /** Called with the reason for a relist, e.g. that the revisions it needed were compacted. */
  onRestart?(reason: string): void;
}

/** The delay before a relist after a store error. */
const restartDelayMs = 200;
/** The interval of watch bookmarks, which advance the revision while there are no writes. */
const bookmarkIntervalMs = 1_000;
/** All keys, because writes to internal keys under `/berth/` also advance the revision. */
const everything = prefixRange('/');

/** Starts loading immediately. Await `waitFor` or poll `synced` before reading from the cache. */
export function openObjectCache(options: ObjectCacheOptions): ObjectCache {
  return new StoreObjectCache(options);
}

interface Waiter {
  readonly revision: Revision;
  resolve(): void;
  reject(reason: unknown): void;
}

class StoreObjectCache implements ObjectCache {
  readonly #options: ObjectCacheOptions;
  readonly #indexes = new Map<string, ObjectIndex>();
  readonly #listeners = new ChangeListeners<ObjectChange>((resource) =>
    resource === scriptPods ? this.#hasSeenScript : (this.#indexes.get(resource)?.size ?? 0) > 0,
  );
  readonly #waiters = new Set<Waiter>();
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  #revision = 0 as Revision;
  #synced = false;
  #hasSeenScript = false;

  constructor(options: ObjectCacheOptions) {
    this.#options = options;
    this.#running = this.#run();
  }

  get revision(): Revision {
    return this.#revision;
  }

  get synced(): boolean {
    return this.#synced;
  }

  of<T extends ApiObject>(kind: Kind<T> | string): KindCache<T> {
    const resource = typeof kind === 'string' ? kind : kind.resource;
    // The cast is safe: the registry stores only valid objects of the kind.
    return this.#indexOf(resource) as KindCache<ApiObject> as KindCache<T>;
  }

  dependentsOf(uid: string): readonly { readonly resource: string; readonly object: StoredObject }[] {
    const found: { readonly resource: string; readonly object: StoredObject }[] = [];
    this.#indexes.forEach((index, resource) => {
      const owned = index.withOwner(uid);
      if (owned.length > 0) for (const object of owned) found.push({ resource, object });
    });
    return found;
  }

  counts(): ReadonlyMap<string, number> {
    return new Map([...this.#indexes].map(([resource, index]) => [resource, index.size]));
  }

  onChange(listener: (change: ObjectChange) => void, filter?: ChangeFilter): Disposable {
    return this.#listeners.add(listener, filter);
  }

  waitFor(revision: Revision, signal?: AbortSignal): Promise<void> {
    if (this.#synced && this.#revision >= revision) return Promise.resolve();
    for (const ended of [this.#closing.signal, signal])
      if (ended?.aborted === true) return Promise.reject(ended.reason);
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const waiter: Waiter = { revision, resolve, reject };
    const give = (): void => reject(signal?.reason);
    this.#waiters.add(waiter);
    signal?.addEventListener('abort', give, { once: true });
    return promise.finally(() => {
      this.#waiters.delete(waiter);
      signal?.removeEventListener('abort', give);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closing.abort(new Error('the object cache is closed'));
    for (const waiter of this.#waiters) waiter.reject(this.#closing.signal.reason);
    await this.#running;
  }

  /** Lists and watches, and relists whenever the watch stops, until the cache is closed. */
  async #run(): Promise<void> {
    const closed = this.#closing.signal;
    while (!closed.aborted) {
      const reason = await this.#listAndFollow().catch((error: unknown) => String(error));
      if (closed.aborted) return;
      this.#options.onRestart?.(reason);
      await this.#options.world.timers.sleep(restartDelayMs, closed).catch(() => undefined);
    }
  }

  async #listAndFollow(): Promise<string> {
    const { store } = this.#options;
    // With etcd, any member may respond. Objects that a lagging member lacks would be reported as deleted.
    const consistency: Consistency = this.#synced ? { kind: 'atLeast', revision: this.#revision } : { kind: 'local' };
    const { kvs, revision } = await store.range({ ...everything, consistency });
    this.#replaceAll(kvs, revision);
    const { promise, resolve } = Promise.withResolvers<WatchEnd>();
    using _watch = store.watch(
      { ...everything, startRevision: (revision + 1) as Revision, bookmarkIntervalMs },
      {
        events: (events, at) => this.#applyEvents(events, at),
        bookmark: (at) => this.#advance(at),
        end: resolve,
      },
    );
    const stop = (): void => resolve({ kind: 'closed' });
    this.#closing.signal.addEventListener('abort', stop, { once: true });
    if (this.#closing.signal.aborted) stop();
    const end = await promise;
    this.#closing.signal.removeEventListener('abort', stop);
    return end.kind === 'failed' ? end.error.message : `the watch ended: ${end.kind}`;
  }

  /**
   * Replaces the content with a new list, then notifies listeners of the differences: deletions first, then by
   * revision.
   */
  #replaceAll(kvs: readonly KeyValue[], revision: Revision): void {
    const present = new Set(kvs.map((kv) => kv.key));
    const changes: ObjectChange[] = [];
    for (const [resource, index] of this.#indexes)
      for (const key of [...index.keys()])
        if (!present.has(`/registry/${resource}/${key}`))
          changes.push(this.#change(resource, key, undefined, revision));
    const changed = kvs.filter((kv) => {
      const ref = parseStorageKey(kv.key);
      if (ref === undefined) return false;
      const known = this.#indexes.get(ref.resource)?.get(objectKey(ref));
      return known?.metadata.resourceVersion !== String(kv.modRevision);
    });
    if (this.#synced) changed.sort((a, b) => a.modRevision - b.modRevision);
    for (const kv of changed) {
      const ref = parseStorageKey(kv.key);
      if (ref !== undefined) changes.push(this.#change(ref.resource, objectKey(ref), decodeStored(kv), revision));
    }
    for (const change of changes) this.#listeners.notify(change);
    this.#synced = true;
    this.#advance(revision);
  }

  /** Applies all events of a transaction before it notifies any listener. */
  #applyEvents(events: readonly StoreEvent[], revision: Revision): boolean {
    const changes = events.map((event) => {
      const ref = parseStorageKey(event.kind === 'put' ? event.kv.key : event.key);
      if (ref === undefined) return undefined;
      if (event.previous !== undefined) releaseDecoded(event.previous.value);
      const after = event.kind === 'put' ? decodeStored(event.kv) : undefined;
      return this.#change(ref.resource, objectKey(ref), after, revision);
    });
    for (const change of changes) if (change !== undefined) this.#listeners.notify(change);
    return this.#advance(revision);
  }

  #change(resource: string, key: string, after: StoredObject | undefined, revision: Revision): ObjectChange {
    const index = this.#indexOf(resource);
    const before = index.get(key);
    if (after === undefined) index.delete(key);
    else index.put(key, after);
    if (index.size === (before === undefined ? 1 : 0)) this.#listeners.refresh();
    if (!this.#hasSeenScript && resource === resources.pods.resource && after && hasScript(after)) {
      this.#hasSeenScript = true;
      this.#listeners.refresh();
    }
    if (before !== undefined && after !== undefined) return { resource, key, revision, before, after };
    return { resource, key, revision, ...(before && { before }), ...(after && { after }) };
  }

  #indexOf(resource: string): ObjectIndex {
    const index = this.#indexes.get(resource) ?? new ObjectIndex(resource);
    this.#indexes.set(resource, index);
    return index;
  }

  #advance(revision: Revision): boolean {
    this.#revision = revision;
    for (const waiter of this.#waiters) if (waiter.revision <= revision) waiter.resolve();
    return true;
  }
}
