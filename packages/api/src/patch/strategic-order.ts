import { PatchError } from './patch-error.ts';

/** Identifies a list element: by its own value, or by that of its merge key. */
export type Identity = (element: unknown) => unknown;

/**
 * Orders a merged list. Elements that the patch names follow the patch's order, and the others keep their original
 * order. Each other element stays before the named ones that it originally preceded.
 */
export function orderMerged(
  merged: readonly unknown[],
  desiredOrder: readonly unknown[],
  original: readonly unknown[],
  identity: Identity,
): readonly unknown[] {
  const desiredIndexes = placesOf(desiredOrder, identity);
  const originalIndexes = placesOf(original, identity);
  const place = (places: ReadonlyMap<unknown, number>) => (element: unknown) => places.get(identity(element)) ?? -1;
  const desiredIndex = place(desiredIndexes);
  const originalIndex = place(originalIndexes);
  const named = merged.filter((element) => desiredIndexes.has(identity(element)));
  const others = merged.filter((element) => !desiredIndexes.has(identity(element)));
  named.sort((left, right) => desiredIndex(left) - desiredIndex(right));
  others.sort((left, right) => originalIndex(left) - originalIndex(right));
  return weave(others, named, originalIndex);
}

function weave(
  others: readonly unknown[],
  named: readonly unknown[],
  originalIndex: (element: unknown) => number,
): readonly unknown[] {
  const woven: unknown[] = [];
  let next = 0;
  for (const element of named) {
    const place = originalIndex(element);
    while (next < others.length && place >= 0) {
      const otherPlace = originalIndex(others[next]);
      if (otherPlace < 0 || otherPlace >= place) break;
      woven.push(others[next]);
      next += 1;
    }
    woven.push(element);
  }
  return [...woven, ...others.slice(next)];
}

/** The patch may only contain elements that `$setElementOrder` lists, in the same order. */
export function checkOrder(
  field: string,
  patch: readonly unknown[],
  desiredOrder: readonly unknown[],
  identity: Identity,
): void {
  const places = placesOf(desiredOrder, identity);
  let last = -1;
  for (const element of patch) {
    const place = places.get(identity(element));
    if (place === undefined || place < last) {
      const formatted = JSON.stringify(identity(element));
      throw new PatchError(
        'malformed',
        `The order in patch list doesn't match $setElementOrder list: ${field} at ${formatted}`,
      );
    }
    last = place;
  }
}

function placesOf(elements: readonly unknown[], identity: Identity): ReadonlyMap<unknown, number> {
  const places = new Map<unknown, number>();
  elements.forEach((element, index) => {
    const key = identity(element);
    if (!places.has(key)) places.set(key, index);
  });
  return places;
}
