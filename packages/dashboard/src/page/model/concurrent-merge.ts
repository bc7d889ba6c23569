import { deepEqual } from '@berth/api';

/** A field that the user and another client changed to different values. An undefined value was removed. */
export interface MergeConflict {
  /** It includes the other value, so that a choice lapses when that value changes again. */
  readonly id: string;
  readonly field: string;
  readonly mine: unknown;
  readonly theirs: unknown;
}

export type MergeChoices = ReadonlyMap<string, 'mine' | 'theirs'>;

interface Versions<T> {
  /** What the user started from. */
  readonly base: T;
  readonly mine: T;
  readonly theirs: T;
}

/** The fields that identify the items of a list, in order of preference. */
const identities = ['name', 'mountPath', 'containerPort', 'port', 'key', 'type', 'host', 'path', 'uid'];

/** Merges two changes to one object. `conflicts` lists the fields that need a choice and have none. */
export function mergeConcurrent<T>(
  versions: Versions<T>,
  choices: MergeChoices,
): { readonly merged: T; readonly conflicts: readonly MergeConflict[] } {
  const conflicts: MergeConflict[] = [];
  const merge = ({ base, mine, theirs }: Versions<unknown>, field: string): unknown => {
    if (deepEqual(mine, base)) return theirs;
    if (deepEqual(theirs, base) || deepEqual(theirs, mine)) return mine;
    const members = membersOf({ base, mine, theirs });
    if (members !== undefined) {
      const isList = Array.isArray(mine);
      const entries = keyOrder(members).flatMap((key) => {
        const path = isList || key.includes('.') ? `${field}[${key}]` : `${field}${field === '' ? '' : '.'}${key}`;
        const value = merge(
          { base: members.base.get(key), mine: members.mine.get(key), theirs: members.theirs.get(key) },
          path,
        );
        return value === undefined ? [] : [[key, value] as const];
      });
      return isList ? entries.map(([, value]) => value) : Object.fromEntries(entries);
    }
    const id = JSON.stringify([field, theirs]);
    if (!choices.has(id)) conflicts.push({ id, field, mine, theirs });
    return choices.get(id) === 'theirs' ? theirs : mine;
  };
  return { merged: merge(versions, '') as T, conflicts };
}

type Members = Versions<ReadonlyMap<string, unknown>>;

/** The fields of maps, or the items of lists by their identity. Undefined for values that are merged as a whole. */
function membersOf({ base, mine, theirs }: Versions<unknown>): Members | undefined {
  const each = (read: (value: unknown) => ReadonlyMap<string, unknown> | undefined): Members | undefined => {
    const [old, own, other] = [base === undefined ? new Map() : read(base), read(mine), read(theirs)];
    return old && own && other && { base: old, mine: own, theirs: other };
  };
  if (!Array.isArray(mine)) return each((value) => (isMap(value) ? new Map(Object.entries(value)) : undefined));
  const byIdentity = (identity: string): Members | undefined =>
    each((list) => {
      if (!Array.isArray(list) || !list.every((item) => isMap(item) && item[identity] !== undefined)) return undefined;
      const items = new Map(list.map((item) => [String(item[identity]), item]));
      return items.size === list.length ? items : undefined;
    });
  return identities.map(byIdentity).find((members) => members !== undefined);
}

/** The order of the side that reordered the members. What only the other side has follows its predecessor there. */
function keyOrder({ base, mine, theirs }: Members): readonly string[] {
  const common = (one: Members['base'], other: Members['base']): readonly string[] =>
    [...one.keys()].filter((key) => other.has(key));
  const [first, second] = deepEqual(common(base, mine), common(mine, base)) ? [theirs, mine] : [mine, theirs];
  const order = [...first.keys()];
  let next = 0;
  for (const key of second.keys()) {
    if (first.has(key)) next = order.indexOf(key) + 1;
    else order.splice(next++, 0, key);
  }
  return order;
}

function isMap(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
