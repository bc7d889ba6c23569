import { type ApiObject, parseExactJson, type Stored } from '@berth/api';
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
 * controllers share one frozen object. An entry is garbage-collected with its bytes.
 */
const decodedByValue = new WeakMap<Uint8Array, StoredObject>();

/** Decodes a stored object, adds its `resourceVersion` and freezes it. `T` is the type that was stored. */
export function decodeStored<T extends ApiObject = ApiObject>(kv: StoredBytes): Stored<T> & StoredObject {
  const resourceVersion = String(kv.modRevision);
  const known = decodedByValue.get(kv.value);
  if (known?.metadata.resourceVersion === resourceVersion) return known as Stored<T> & StoredObject;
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

  constructor({ value, modRevision }: StoredBytes) {
    this.value = value;
    this.modRevision = modRevision;
  }

  /** The parsed object, frozen and shared between callers. */
  object(): Stored<T> {
    return decodeStored<T>(this);
  }
}
