import { nextBackoffDelay } from '@berth/api';
import { ObjectIndex, objectKey, type StoredObject } from '@berth/registry';
import type { Logger } from 'pino';
import type { ExtensionChange } from '../loops/loop-ports.ts';
import { type ExtensionKind, KindClient, type KindClientOptions } from './kind-client.ts';

export interface MetadataInformerOptions extends KindClientOptions {
  readonly log: Logger;
  changed(change: ExtensionChange): void;
  /** Called when `isListed` changes. */
  listedChanged(): void;
}

/** The limit per kind. Above it, the cache is cleared until a later list returns fewer objects. */
export const objectsMax = 20_000;
const tooManyObjectsDelayMs = 300_000;
/** The delay between requests. It doubles after each failure. */
const pauseMsMin = 500;
const pauseMsMax = 8_000;

class TooManyObjectsError extends Error {}

/**
 * Caches the object metadata of one aggregated kind with list and watch. The cache can be arbitrarily stale: it does
 * not change while the server is down.
 */
export class MetadataInformer implements Disposable {
  readonly client: KindClient;
  readonly index: ObjectIndex;
  readonly #options: MetadataInformerOptions;
  readonly #cancellation = new AbortController();
  #watching = new AbortController();
  #isListed = false;

  constructor(kind: ExtensionKind, options: MetadataInformerOptions) {
    this.#options = options;
    this.client = new KindClient(kind, options, this.#cancellation.signal);
    this.index = new ObjectIndex(kind.resource);
    void this.#run();
  }

  /** Whether a full list has completed, so that a missing object has probably been deleted. */
  get isListed(): boolean {
    return this.#isListed;
  }

  [Symbol.dispose](): void {
    this.#cancellation.abort(new Error('the kind is no longer watched'));
  }

  /** A terminating server may keep a watch open long after its successor has started to accept writes. */
  abortWatch(why: string): void {
    this.#watching.abort(new Error(why));
  }

  /** Reports every object as deleted, to unblock owners that wait for it. */
  forget(): void {
    this.#setListed(false);
    this.#keepOnly(new Set());
  }

  async #run(): Promise<void> {
    const { log, world } = this.#options;
    const { signal } = this.#cancellation;
    let pauseMs = pauseMsMin;
    let from: string | undefined;
    let lastError: string | undefined;
    while (!signal.aborted) {
      try {
        from = await this.#watch(from ?? (await this.#list()));
        pauseMs = pauseMsMin;
        lastError = undefined;
      } catch (error) {
        if (signal.aborted) return;
        from = undefined;
        if (lastError !== String(error))
          log.warn({ resource: this.client.kind.resource, err: error }, 'the garbage collector cannot watch a kind');
        lastError = String(error);
        pauseMs = error instanceof TooManyObjectsError ? tooManyObjectsDelayMs : nextBackoffDelay(pauseMs, pauseMsMax);
        if (error instanceof TooManyObjectsError) this.forget();
      }
      await world.timers.sleep(pauseMs, signal).catch(() => undefined);
    }
  }

  /** Lists in pages to avoid blocking the event loop. Resolves to the resourceVersion to watch from. */
  async #list(): Promise<string> {
    const present = new Set<string>();
    let at = '';
    for await (const { objects, resourceVersion } of this.client.list()) {
      for (const object of objects) present.add(this.#take(object));
      at = resourceVersion;
    }
    this.#keepOnly(present);
    this.#setListed(true);
    return at;
  }

  async #watch(from: string): Promise<string> {
    let at = from;
    this.#watching = new AbortController();
    for await (const { object, resourceVersion, type } of this.client.watch(from, this.#watching.signal)) {
      at = resourceVersion;
      if (object === undefined) continue;
      if (type === 'DELETED') this.#set(objectKey(object.metadata), undefined);
      else this.#take(object);
    }
    return at;
  }

  #take(object: StoredObject): string {
    this.#cancellation.signal.throwIfAborted();
    const key = objectKey(object.metadata);
    const known = this.index.get(key)?.metadata;
    if (known === undefined && this.index.size >= objectsMax)
      throw new TooManyObjectsError(`the kind has more than ${objectsMax} objects`);
    if (known?.resourceVersion !== object.metadata.resourceVersion || known.uid !== object.metadata.uid)
      this.#set(key, object);
    return key;
  }

  /** Deletes in reverse order, so that the index does not have to shift entries. */
  #keepOnly(kept: ReadonlySet<string>): void {
    for (const key of this.index.keys().toReversed()) if (!kept.has(key)) this.#set(key, undefined);
  }

  #set(key: string, after: StoredObject | undefined): void {
    const before = this.index.get(key);
    if (after === undefined) this.index.delete(key);
    else this.index.put(key, after);
    this.#options.changed({ resource: this.client.kind.resource, ...(before && { before }), ...(after && { after }) });
  }

  #setListed(isListed: boolean): void {
    if (isListed === this.#isListed) return;
    this.#isListed = isListed;
    this.#options.listedChanged();
  }
}
