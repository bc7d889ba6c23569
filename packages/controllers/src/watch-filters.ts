import { type ApiObject, sameValue } from '@berth/api';
import type { Controller } from './controller.ts';

type WatchKeys = Controller['watches'][number]['keys'];

/** Ignores the updates that leave `read` equal. It must return everything that the controller uses of the object. */
export function whenChanged<T extends ApiObject>(read: (object: T) => unknown, keys: WatchKeys): WatchKeys {
  const readOf = (object: ApiObject): unknown => read(object as T);
  return (object, view, resource, other) =>
    other !== undefined && sameValue(readOf(object), readOf(other)) ? [] : keys(object, view, resource, other);
}

/** Computes once for each version of a list or an object. The view returns the same frozen value until it changes. */
export function oncePerVersion<T extends object, Result extends object>(
  compute: (value: T) => Result,
): (value: T) => Result {
  const results = new WeakMap<T, Result>();
  return (value) => {
    const result = results.get(value) ?? compute(value);
    if (Object.isFrozen(value)) results.set(value, result);
    return result;
  };
}
