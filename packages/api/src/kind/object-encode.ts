import type { ApiObject } from './api-object.ts';
import type { Kind } from './kind.ts';

const encoder = new TextEncoder();

/**
 * The stored form of an object: compact JSON in schema order, without `metadata.resourceVersion`. All values of a kind
 * start with the same bytes (`{"kind":"Pod","apiVersion":"v1","metadata":{`), so that readers can splice the version in
 * there.
 */
export function encodeObject<T extends ApiObject>(kind: Kind<T>, object: T): Uint8Array {
  return encodeOrdered(orderedObject(kind, object));
}

/** The first half of `encodeObject`: puts the fields into their stored order. */
export function orderedObject<T extends ApiObject>(kind: Kind<T>, object: T): object {
  return kind.form.ordered(withoutVersion(kind, object));
}

/**
 * Like `orderedObject`, but the result is frozen and equals what parsing its encoding gives, so a writer can hand it to
 * readers. Frozen parts of `object` must come from stored objects. Undefined if the encoding has to be parsed.
 */
export function frozenObject<T extends ApiObject>(kind: Kind<T>, object: T): T | undefined {
  // The copy omits undefined fields, which is cheaper than removing one.
  const metadata =
    object.metadata.resourceVersion === undefined
      ? object.metadata
      : { ...object.metadata, resourceVersion: undefined };
  const whole = { ...object, kind: kind.kind, apiVersion: kind.apiVersion, metadata };
  return kind.form.frozen?.(whole) as T | undefined;
}

/** Like `encodeObject`, but faster for an object with frozen parts. `object` is the result of `frozenObject`. */
export function frozenEncoding<T extends ApiObject>(
  kind: Kind<T>,
  draft: T,
): { readonly value: Uint8Array; readonly object?: T } {
  const object = frozenObject(kind, draft);
  return object === undefined ? { value: encodeObject(kind, draft) } : { value: encodeOrdered(object), object };
}

function withoutVersion(kind: Pick<Kind, 'kind' | 'apiVersion'>, object: ApiObject): object {
  const { resourceVersion: _, ...metadata } = object.metadata;
  return { ...object, kind: kind.kind, apiVersion: kind.apiVersion, metadata };
}

/** The second half of `encodeObject`, for callers that yield between the two. */
export function encodeOrdered(ordered: object): Uint8Array {
  return encoder.encode(JSON.stringify(ordered));
}
