import { fieldElement } from './fields-v1.ts';
import { elementOf, UnmergeableError } from './item-identity.ts';
import type { ItemsType, MergeType, RecordType } from './merge-type.ts';
import { fieldsIn, hasNoChildren, itemsIn, shapeOf, typeOfField } from './shape.ts';

/**
 * Merges the applied value into the current one. `undefined` means an absent value; at most one of the two is absent.
 * Throws an `UnmergeableError` for a duplicate applied item.
 */
export function mergedValue(type: MergeType, present: unknown, applied: unknown): unknown {
  const shape = shapeOf(type, applied ?? present);
  if (hasNoChildren(shape, present, applied)) return applied === undefined ? present : applied;
  if (shape.kind === 'record') return mergedRecord(shape, present, applied);
  return shape.kind === 'list' ? mergedList(shape, itemsIn(present), itemsIn(applied)) : applied;
}

function mergedRecord(record: RecordType, present: unknown, applied: unknown): unknown {
  const before = fieldsIn(present);
  const wanted = fieldsIn(applied);
  const names = [...new Set([...Object.keys(before), ...Object.keys(wanted)])];
  const fields = names.map((name) => {
    const merge = (): unknown => mergedValue(typeOfField(record, name), before[name], wanted[name]);
    return [name, within(fieldElement(name), merge)] as const;
  });
  return Object.fromEntries(fields.filter(([, value]) => value !== undefined));
}

/**
 * Merges two lists in the applied order. Items that were not applied keep their relative position. Duplicates in the
 * current list are replaced by the applied item.
 */
function mergedList(list: ItemsType, present: readonly unknown[], applied: readonly unknown[]): readonly unknown[] {
  const old = present.map((item) => elementOf(list, item));
  const wanted = applied.map((item, at) => within(`i:${at}`, () => elementOf(list, item)));
  const isWanted = new Set(wanted);
  if (isWanted.size < wanted.length) throw new UnmergeableError(`there are two items ${firstDuplicate(wanted)}`);
  const isOld = new Set(old);
  const shared = wanted.filter((element) => isOld.has(element));
  const done = new Set<string>();
  const merged: unknown[] = [];
  const take = (at: number): void => {
    const element = wanted[at] as string;
    const before = old.indexOf(element);
    const isAlone = before === old.lastIndexOf(element);
    const one = before === -1 ? undefined : isAlone ? present[before] : null;
    merged.push(within(element, () => mergedValue(list.of, one, applied[at])));
    done.add(element);
    if (shared[0] === element) shared.shift();
  };
  let next = 0;
  const takeNext = (): void => {
    if (next < wanted.length) take(next);
    next += 1;
  };
  for (let at = 0; at < old.length;) {
    const element = old[at] as string;
    if (!isWanted.has(element)) {
      merged.push(present[at]);
      at += 1;
    } else if (done.has(element)) {
      at += 1;
      if (shared.length === 0) takeNext();
    } else if (element === wanted[next]) {
      at += 1;
      takeNext();
    } else if (element === shared[0]) {
      takeNext();
    } else {
      at += 1;
    }
  }
  for (; next < wanted.length; next += 1) take(next);
  return merged;
}

function firstDuplicate(elements: readonly string[]): string {
  return (elements.find((element, at) => elements.indexOf(element) !== at) ?? '').slice(2);
}

/** Adds the element to the path of an `UnmergeableError`. */
function within<T>(element: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    if (error instanceof UnmergeableError) error.place.unshift(element);
    throw error;
  }
}
