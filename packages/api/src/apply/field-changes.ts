import { deepEqual } from '../schema/deep-equal.ts';
import { FieldCollector, type FieldSet } from './field-set.ts';
import { fieldElement } from './fields-v1.ts';
import { elementOf } from './item-identity.ts';
import type { ItemsType, MergeType, RecordType } from './merge-type.ts';
import { fieldsIn, hasNoChildren, itemsIn, type Shape, shapeOf, typeOfField } from './shape.ts';

/** The differences between two objects. The three sets are disjoint. */
export interface FieldChanges {
  readonly added: FieldSet;
  readonly modified: FieldSet;
  readonly removed: FieldSet;
}

/** The objects differ in more fields than the limit allows. */
export class TooManyChangesError extends Error {
  constructor(fieldsMax: number) {
    super(`more than ${fieldsMax} fields differ`);
    this.name = 'TooManyChangesError';
  }
}

/** Throws a `TooManyChangesError` once it has looked at more than `fieldsMax` fields. */
export function changesBetween(
  type: MergeType,
  before: unknown,
  after: unknown,
  fieldsMax: number = Number.POSITIVE_INFINITY,
): FieldChanges {
  const walk = new ChangeWalk(fieldsMax);
  walk.compare(type, before, after);
  return { added: walk.added, modified: walk.modified, removed: walk.removed };
}

class ChangeWalk {
  readonly added = new FieldCollector();
  readonly modified = new FieldCollector();
  readonly removed = new FieldCollector();
  readonly #path: string[] = [];
  readonly #fieldsMax: number;
  #fields = 0;

  constructor(fieldsMax: number) {
    this.#fieldsMax = fieldsMax;
  }

  /** `undefined` means an absent value; at most one of the two is absent. */
  compare(type: MergeType, before: unknown, after: unknown): void {
    const old = shapeOf(type, before ?? after);
    const now = shapeOf(type, after ?? before);
    if (old.kind !== now.kind) this.#shaped(old, before, after);
    if (!this.#shaped(now, before, after)) return;
    if (before === undefined) this.added.add(this.#path);
    else if (after === undefined) this.removed.add(this.#path);
  }

  /** False when the values were compared as units. */
  #shaped(shape: Shape, before: unknown, after: unknown): boolean {
    if (shape.kind === 'unit' || hasNoChildren(shape, before, after)) {
      this.#unit(before, after);
      return false;
    }
    // Most of an object is unchanged in an update, and an equality check is far cheaper than walking its fields.
    if (before !== undefined && after !== undefined && deepEqual(before, after)) return true;
    if (shape.kind === 'record') this.#record(shape, before, after);
    else this.#list(shape, before, after);
    return true;
  }

  #unit(before: unknown, after: unknown): void {
    if (++this.#fields > this.#fieldsMax) throw new TooManyChangesError(this.#fieldsMax);
    if (before === undefined) this.added.add(this.#path);
    else if (after === undefined) this.removed.add(this.#path);
    else if (!deepEqual(before, after)) this.modified.add(this.#path);
  }

  #record(record: RecordType, before: unknown, after: unknown): void {
    const [old, now] = [fieldsIn(before), fieldsIn(after)];
    const names = Object.keys(now);
    for (const name of Object.keys(old)) if (!Object.hasOwn(now, name)) names.push(name);
    for (const name of names) {
      if (old[name] === now[name] && now[name] !== undefined) {
        this.#unit(old[name], now[name]);
        continue;
      }
      this.#path.push(fieldElement(name));
      this.compare(typeOfField(record, name), fieldIn(record, before, name), fieldIn(record, after, name));
      this.#path.pop();
    }
  }

  #list(list: ItemsType, before: unknown, after: unknown): void {
    // Check the length first: computing the item keys costs as much as all the rest.
    if (itemsIn(after).length > this.#fieldsMax) throw new TooManyChangesError(this.#fieldsMax);
    const old = byElement(list, before);
    const now = byElement(list, after);
    for (const element of old.size === 0 ? now.keys() : new Set([...old.keys(), ...now.keys()])) {
      this.#path.push(element);
      this.#sameItems(list.of, old.get(element) ?? [], now.get(element) ?? []);
      this.#path.pop();
    }
  }

  /** Items with the same key are compared together, as one atomic value. */
  #sameItems(type: MergeType, old: readonly unknown[], now: readonly unknown[]): void {
    if (old.length <= 1 && now.length <= 1) this.compare(type, old[0], now[0]);
    else if (old.length > 1 && now.length > 1) {
      if (!deepEqual(old, now)) this.modified.add(this.#path);
    } else if (old.length > 1) {
      if (now.length > 0) this.compare(type, undefined, now[0]);
      this.removed.add(this.#path);
    } else {
      if (old.length > 0) this.compare(type, old[0], undefined);
      this.added.add(this.#path);
    }
  }
}

function fieldIn({ constant }: RecordType, value: unknown, name: string): unknown {
  const field = fieldsIn(value)[name];
  return field === undefined && value !== undefined ? constant?.get(name) : field;
}

function byElement(list: ItemsType, value: unknown): ReadonlyMap<string, readonly unknown[]> {
  return Map.groupBy(itemsIn(value), (item) => elementOf(list, item));
}
