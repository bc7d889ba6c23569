import { type ApiObject, parseExactJson, type Stored } from '@berth/api';
import type { StoredObject } from '../registry.ts';
import type { StoredBytes } from './stored-bytes.ts';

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
