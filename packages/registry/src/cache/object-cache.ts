import type { ApiObject, Kind } from '@berth/api';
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
import type { StoredObject } from '../registry.ts';
import { objectKey, parseStorageKey } from '../stored/resource-key.ts';
import { decodeStored } from '../stored/stored-object.ts';
import { type KindCache, ObjectIndex } from './object-index.ts';

/** A change of one object; `before` is absent when it is new, `after` when it is gone. */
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
 * All objects of the cluster as this server knows them, parsed, frozen and indexed; lists are in the order of keys.
 * It is what loops, the gateway and the scheduler read; it may be a little behind the store, never inconsistent.
 */
export interface ObjectCache extends AsyncDisposable {
  /** Everything up to here is contained. */
  readonly revision: Revision;
  /** Whether the first listing is complete; loops start when it is. */
  readonly synced: boolean;
  /** All objects of a kind; it stays the same for each kind, and current. By its resource where the type does not matter. */
  of<T extends ApiObject>(kind: Kind<T>): KindCache<T>;
  of(resource: string): KindCache<ApiObject>;
  /** Objects of any kind with any owner reference to this uid. */
  dependentsOf(uid: string): readonly { readonly resource: string; readonly object: StoredObject }[];
  /** How many objects there are, by resource, of those that were ever asked for or seen. */
  counts(): ReadonlyMap<string, number>;
  /** Called for every change from now on, in revision order, after the cache itself has taken it in. */
  onChange(listener: (change: ObjectChange) => void): Disposable;
  /** Resolves once everything up to `revision` is contained; rejects with the signal's reason. */
  waitFor(revision: Revision, signal?: AbortSignal): Promise<void>;
}

export interface ObjectCacheOptions {
  readonly store: Store;
  readonly world: World;
  /** Told why the cache lists again, e.g. because the history it had to catch up on was compacted. */
  onRestart?(reason: string): void;
}

/** Pause before listing again when the store refused. */
const restartDelayMs = 200;
/** The revision moves on at least this often while nobody writes. */
const bookmarkIntervalMs = 1_000;
/** Every key: objects change, and the revision moves with the bookkeeping below `/berth/` too. */
const everything = prefixRange('/');

/** Starts to fill at once; await `waitFor` of a revision, or poll `synced`, before relying on it. */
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
  readonly #listeners = new Set<(change: ObjectChange) => void>();
  readonly #waiters = new Set<Waiter>();
  readonly #closing = new AbortController();
  readonly #running: Promise<void>;
  #revision = 0 as Revision;
  #synced = false;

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
    // What is stored for a kind is of its type: the registry let nothing else in.
    return this.#indexOf(resource) as KindCache<ApiObject> as KindCache<T>;
  }

  dependentsOf(uid: string): readonly { readonly resource: string; readonly object: StoredObject }[] {
    return [...this.#indexes].flatMap(([resource, index]) =>
      index.withOwner(uid).map((object) => ({ resource, object })),
    );
  }

  counts(): ReadonlyMap<string, number> {
    return new Map([...this.#indexes].map(([resource, index]) => [resource, index.size]));
  }

  onChange(listener: (change: ObjectChange) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => this.#listeners.delete(listener) };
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
    this.#listeners.clear();
  }

  /** Lists, follows, and lists again whenever following ends, until closed. */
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
    // Of etcd any member may answer: what one has not heard of yet would be told as gone.
    const consistency: Consistency = this.#synced ? { kind: 'atLeast', revision: this.#revision } : { kind: 'local' };
    const { kvs, revision } = await store.range({ ...everything, consistency });
    this.#replaceAll(kvs, revision);
    const { promise, resolve } = Promise.withResolvers<WatchEnd>();
    using _watch = store.watch(
      { ...everything, startRevision: (revision + 1) as Revision, bookmarkIntervalMs },
      {
        events: (events, at) => this.#takeIn(events, at),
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

  /** Brings the cache to a fresh listing; then listeners are told the difference, departures first, then by revision. */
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
    for (const change of changes) this.#tell(change);
    this.#synced = true;
    this.#advance(revision);
  }

  /** What changed together is all there before anybody is told of any of it. */
  #takeIn(events: readonly StoreEvent[], revision: Revision): boolean {
    const changes = events.map((event) => {
      const ref = parseStorageKey(event.kind === 'put' ? event.kv.key : event.key);
      if (ref === undefined) return undefined;
      const after = event.kind === 'put' ? decodeStored(event.kv) : undefined;
      return this.#change(ref.resource, objectKey(ref), after, revision);
    });
    for (const change of changes) if (change !== undefined) this.#tell(change);
    return this.#advance(revision);
  }

  #change(resource: string, key: string, after: StoredObject | undefined, revision: Revision): ObjectChange {
    const index = this.#indexOf(resource);
    const before = index.get(key);
    if (after === undefined) index.delete(key);
    else index.put(key, after);
    return {
      resource,
      key,
      revision,
      ...(before === undefined ? {} : { before }),
      ...(after === undefined ? {} : { after }),
    };
  }

  #tell(change: ObjectChange): void {
    for (const listener of this.#listeners) tell(listener, change);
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

/** A listener that throws is a fault of the program: the others still hear of the change, then the process falls. */
function tell(listener: (change: ObjectChange) => void, change: ObjectChange): void {
  try {
    listener(change);
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
