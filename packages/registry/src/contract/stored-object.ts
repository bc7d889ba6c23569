import type { ApiObject, Stored } from '@berth/api';
import { parseExactJson } from '@berth/api/basics';
import type { KeyValue, Revision } from '@berth/store';

/** An encoded object in the store. GET, LIST and WATCH send these bytes without parsing them. */
export type StoredBytes = Pick<KeyValue, 'value' | 'modRevision'>;

/** A stored object of any kind. */
export interface StoredObject extends Stored<ApiObject> {
  readonly [field: string]: unknown;
}

/** Names an object of a kind. */
export interface ObjectName {
  /** Absent for cluster-scoped kinds. */
  readonly namespace?: string;
  readonly name: string;
}

const text = new TextDecoder();

/**
 * Stored bytes are shared and immutable, so each value is parsed once: the object cache, selectors, tables and
 * controllers share one frozen object. An entry is garbage-collected with its bytes, and is null for an old version.
 */
const decodedByValue = new WeakMap<Uint8Array, StoredObject | null>();

/** The old versions that are still parsed, for the watchers of the latest changes. At either limit, the oldest is dropped. */
const oldVersions: Uint8Array[] = [];
const oldVersionsMax = 256;
const oldVersionBytesMax = 2 * 1024 * 1024;
let oldVersionBytes = 0;

/** Marks a value as replaced or deleted. The history keeps its bytes, which must not keep the parsed object. */
export function releaseDecoded(value: Uint8Array): void {
  oldVersions.push(value);
  oldVersionBytes += value.length;
  while (oldVersions.length > oldVersionsMax || oldVersionBytes > oldVersionBytesMax) {
    const oldest = oldVersions.shift() as Uint8Array;
    oldVersionBytes -= oldest.length;
    decodedByValue.set(oldest, null);
  }
}

/** An object that a writer has encoded, frozen and without `resourceVersion`. */
export interface EncodedObject {
  readonly value: Uint8Array;
  readonly object: ApiObject;
}

/** The objects of the writes in progress, by storage key. The store returns copies of their bytes. */
const handedOver = new Map<string, EncodedObject>();

/** Until the result is disposed of, reading these bytes under this key gives the writer's object without parsing. */
export function handOver(key: string, encoded: EncodedObject): Disposable {
  handedOver.set(key, encoded);
  return { [Symbol.dispose]: () => void (handedOver.get(key) === encoded && handedOver.delete(key)) };
}

let parsed = 0;

/** How many stored objects this process has parsed. */
export function parsedObjectCount(): number {
  return parsed;
}

/** Decodes a stored object, adds its `resourceVersion` and freezes it. `T` is the type that was stored. */
export function decodeStored<T extends ApiObject = ApiObject>(
  kv: StoredBytes & { readonly key?: string },
): Stored<T> & StoredObject {
  const resourceVersion = String(kv.modRevision);
  const known = decodedByValue.get(kv.value);
  if (known?.metadata.resourceVersion === resourceVersion) return known as Stored<T> & StoredObject;
  if (known === null) releaseDecoded(kv.value);
  const encoded = kv.key === undefined ? undefined : handedOver.get(kv.key);
  if (encoded !== undefined && Buffer.compare(encoded.value, kv.value) === 0) {
    const own = atRevision(encoded.object as StoredObject, resourceVersion);
    decodedByValue.set(kv.value, own);
    return own as Stored<T> & StoredObject;
  }
  parsed += 1;
  const object = parseExactJson(text.decode(kv.value)) as Stored<T> & StoredObject;
  // Revision 0 means a dry run, which stored nothing.
  if (kv.modRevision > 0) (object.metadata as { resourceVersion: string }).resourceVersion = resourceVersion;
  freezeDeeply(object);
  decodedByValue.set(kv.value, object);
  return object;
}

/** The same object with another `resourceVersion`, as sent to watchers when it is deleted. */
export function atRevision(object: StoredObject, resourceVersion: string): StoredObject {
  return Object.freeze({ ...object, metadata: Object.freeze({ ...object.metadata, resourceVersion }) });
}

/** Objects are shared across the process, so a mutation is a bug and must fail immediately. */
function freezeDeeply(value: unknown): void {
  if (typeof value !== 'object' || value === null) return;
  if (Array.isArray(value)) for (const item of value) freezeDeeply(item);
  else for (const key in value) freezeDeeply((value as Record<string, unknown>)[key]);
  Object.freeze(value);
}

/** A stored object. Clients receive its bytes, which are parsed only on demand. */
export class Written<T extends ApiObject = ApiObject> implements StoredBytes {
  readonly value: Uint8Array;
  readonly modRevision: Revision;
  readonly #encoded: ApiObject | undefined;

  /** `encoded` is the frozen object that `value` was encoded from. */
  constructor({ value, modRevision }: StoredBytes, encoded?: ApiObject) {
    this.#encoded = encoded;
    this.value = value;
    this.modRevision = modRevision;
  }

  /** The parsed object, frozen and shared between callers. */
  object(): Stored<T> {
    if (this.#encoded === undefined || this.modRevision === 0) return decodeStored<T>(this);
    return atRevision(this.#encoded as StoredObject, String(this.modRevision)) as Stored<ApiObject> as Stored<T>;
  }
}
