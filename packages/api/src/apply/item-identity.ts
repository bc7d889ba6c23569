import { isJsonObject } from '../patch/patch-error.ts';
import { keyElement, valueElement } from './fields-v1.ts';
import type { ItemsType } from './merge-type.ts';

/** An applied object cannot be merged, because a list item lacks its key or is a duplicate. */
export class UnmergeableError extends Error {
  /** The path elements of the value, outermost first. */
  readonly place: string[] = [];

  constructor(message: string) {
    super(message);
    this.name = 'UnmergeableError';
  }
}

/** The path element that identifies a list item. */
export function elementOf({ keys, keyDefaults }: ItemsType, item: unknown): string {
  if (keys.length === 0) {
    if (typeof item === 'object') throw new UnmergeableError('items of a set must be scalar values');
    return valueElement(item);
  }
  if (!isJsonObject(item)) throw new UnmergeableError('items of a list with keys must be objects');
  const given = keys.flatMap((key) => {
    const value = Object.hasOwn(item, key) ? item[key] : keyDefaults[key];
    return value === undefined ? [] : [[key, value] as const];
  });
  if (given.length === 0) throw new UnmergeableError(`an item has none of its keys (${keys.join(', ')})`);
  return keyElement(given);
}
