import type { ApiObject } from './api-object.ts';
import type { Kind } from './kind.ts';

/**
 * Converts between a served version of a kind and the storage version. It also applies defaults that a schema has
 * gained since an object was stored. All versions share the keys and validation of the storage version.
 */
export interface KindConversion {
  readonly stored: Kind;
  /** Converts a stored object to this version; returns the same object if nothing differs. Idempotent. */
  toServed(object: ApiObject): ApiObject;
  /** Converts a defaulted object of this version to the storage version. */
  store(object: ApiObject): ApiObject;
  /**
   * Calls the conversion webhook, which converts objects of any version to the requested one. It runs before the two
   * local conversions, for objects in another version.
   */
  callWebhook?(objects: readonly ApiObject[], apiVersion: string): Promise<readonly ApiObject[]>;
}

/** The conversion between two versions of a built-in kind. */
export function conversionBetween<Stored extends ApiObject, Served extends ApiObject>(
  stored: Kind<Stored>,
  toServed: (object: Stored) => Served,
  store: (object: Served) => Stored,
): KindConversion {
  return {
    stored: stored as Kind<ApiObject>,
    // The casts are safe: stored and decoded objects have the type of their kind.
    toServed: (object) => (object.apiVersion === stored.apiVersion ? toServed(object as Stored) : object),
    store: (object) => store(object as Served),
  };
}

/** Whether this is the storage version. */
export function isStored(kind: Kind): boolean {
  return kind.conversion === undefined || kind.conversion.stored === kind;
}

/** The storage version of each kind, once, for code that iterates over all objects. */
export function storedKinds(kinds: readonly Kind[]): readonly Kind[] {
  return [...new Map(kinds.map((kind) => [storedKind(kind).resource, storedKind(kind)])).values()];
}

/** The storage version of a kind. */
export function storedKind(kind: Kind): Kind {
  return kind.conversion?.stored ?? kind;
}
