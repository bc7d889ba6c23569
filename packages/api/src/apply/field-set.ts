/**
 * A set of fields of one object, as in managedFields. Path elements are strings: `f:name` is a field, `k:{"name":"a"}`
 * a list item identified by its keys, and `v:"a"` an item of a set.
 */
export interface FieldSet {
  /** Elements that are in the set themselves. */
  readonly members: ReadonlySet<string>;
  /** The subset under each element; never empty. */
  readonly children: ReadonlyMap<string, FieldSet>;
}

export type FieldPath = readonly string[];

export const noFields: FieldSet = { members: new Set(), children: new Map() };

export function isEmpty(set: FieldSet): boolean {
  return set.members.size === 0 && set.children.size === 0;
}

export function union(one: FieldSet, other: FieldSet): FieldSet {
  if (isEmpty(one)) return other;
  if (isEmpty(other)) return one;
  const children = new Map(one.children);
  for (const [element, below] of other.children) {
    const present = children.get(element);
    children.set(element, present === undefined ? below : union(present, below));
  }
  return { members: one.members.union(other.members), children };
}

export function intersection(one: FieldSet, other: FieldSet): FieldSet {
  return {
    members: one.members.intersection(other.members),
    children: eachChild(one, (below, element) => {
      const beside = other.children.get(element);
      return beside === undefined ? noFields : intersection(below, beside);
    }),
  };
}

/** The fields of `one` that are not in `other`. Descendants of a removed field are kept. */
export function difference(one: FieldSet, other: FieldSet): FieldSet {
  if (isEmpty(one) || isEmpty(other)) return one;
  return {
    members: one.members.difference(other.members),
    children: eachChild(one, (below, element) => {
      const beside = other.children.get(element);
      return beside === undefined ? below : difference(below, beside);
    }),
  };
}

/** The fields of `one` that are neither in `other` nor descendants of a field in `other`. */
export function without(one: FieldSet, other: FieldSet): FieldSet {
  if (isEmpty(one) || isEmpty(other)) return one;
  return {
    members: one.members.difference(other.members),
    children: eachChild(one, (below, element) => {
      if (other.members.has(element)) return noFields;
      const beside = other.children.get(element);
      return beside === undefined ? below : without(below, beside);
    }),
  };
}

function eachChild(
  { children }: FieldSet,
  make: (below: FieldSet, element: string) => FieldSet,
): ReadonlyMap<string, FieldSet> {
  const made = new Map<string, FieldSet>();
  for (const [element, below] of children) {
    const kept = make(below, element);
    if (!isEmpty(kept)) made.set(element, kept);
  }
  return made;
}

export function hasField(set: FieldSet, path: FieldPath): boolean {
  const [element, ...rest] = path;
  if (element === undefined) return false;
  if (rest.length === 0) return set.members.has(element);
  const below = set.children.get(element);
  return below !== undefined && hasField(below, rest);
}

export function* pathsOf(set: FieldSet, above: FieldPath = []): Generator<FieldPath, void, undefined> {
  for (const element of set.members) yield [...above, element];
  for (const [element, below] of set.children) yield* pathsOf(below, [...above, element]);
}

/** A mutable field set that is filled while walking an object. */
export class FieldCollector implements FieldSet {
  readonly members: Set<string> = new Set();
  readonly children: Map<string, FieldCollector> = new Map();

  /** The empty path is ignored: the object itself is not a field. */
  add(path: FieldPath): void {
    let place: FieldCollector = this;
    const last = path.length - 1;
    for (let at = 0; at < last; at += 1) place = place.#below(path[at] as string);
    if (last >= 0) place.members.add(path[last] as string);
  }

  #below(element: string): FieldCollector {
    let below = this.children.get(element);
    if (below === undefined) {
      below = new FieldCollector();
      this.children.set(element, below);
    }
    return below;
  }
}
