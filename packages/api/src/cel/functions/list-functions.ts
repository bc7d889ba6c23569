import { boolType, type CelType, intType } from '../check/cel-type.ts';
import { type CelValue, Duration, Failure, ListValue, Optional, PlainList, Uint } from '../value/cel-value.ts';
import { compareValues, equalValues, identityText } from '../value/value-order.ts';
import {
  a,
  any,
  bool,
  bytes,
  double,
  duration,
  fn,
  int,
  listOf,
  mapOf,
  method,
  type Overload,
  type Parameter,
  text,
  timestamp,
  uint,
} from './declaration.ts';
import { checkedInt, checkedUint } from './operators.ts';

/** Longest list that `lists.range` makes. */
const rangeMax = 1_000_000;

const list = listOf(a);
const comparable: readonly Parameter[] = [int, uint, double, bool, duration, timestamp, text, bytes];

function isSorted(items: Iterable<CelValue>): boolean {
  let before: CelValue | undefined;
  for (const item of items) {
    if (before !== undefined && (compareValues(before, item) ?? 0) > 0) return false;
    before = item;
  }
  return true;
}

function extreme(name: string, items: Iterable<CelValue>, sign: 1 | -1): CelValue {
  let best: CelValue | undefined;
  for (const item of items) if (best === undefined || (compareValues(item, best) ?? 0) * sign > 0) best = item;
  return best ?? new Failure(`${name} called on empty list`);
}

function total(items: Iterable<CelValue>, numberOf: (item: CelValue) => bigint): bigint {
  let sum = 0n;
  for (const item of items) sum += numberOf(item);
  return sum;
}

/** Sorts the items by the keys at the same indexes of another list. */
export function sortedByKeys(items: ListValue, keys: ListValue): CelValue {
  const pairs = [...items].map((item, index) => ({ item, key: keys.at(index) }));
  const first = pairs[0]?.key;
  if (first !== undefined && pairs.some(({ key }) => compareValues(first, key) === undefined))
    return new Failure('list elements must have the same type');
  pairs.sort((left, right) => compareValues(left.key, right.key) ?? 0);
  return new PlainList(pairs.map(({ item }) => item));
}

function flat(items: ListValue, depth: bigint): CelValue[] {
  return [...items].flatMap((item) => (item instanceof ListValue && depth > 0n ? flat(item, depth - 1n) : [item]));
}

function slice(items: ListValue, from: bigint, to: bigint): CelValue {
  const reject = (why: string): Failure => new Failure(`cannot slice(${from}, ${to}), ${why}`);
  if (from < 0n || to < 0n) return reject('negative indexes not supported');
  if (from > to) return reject('start index must be less than or equal to end index');
  if (to > items.size) return reject(`list is length ${items.size}`);
  return new PlainList([...items].slice(Number(from), Number(to)));
}

function distinct(items: ListValue): ListValue {
  const seen = new Map<string, CelValue>();
  for (const item of items) {
    const identity = identityText(item);
    if (!seen.has(identity)) seen.set(identity, item);
  }
  return new PlainList([...seen.values()]);
}

function identities(items: ListValue): ReadonlySet<string> {
  return new Set([...items].map(identityText));
}

function place(items: ListValue, item: CelValue): bigint {
  for (let index = 0; index < items.size; index += 1) if (equalValues(items.at(index), item)) return BigInt(index);
  return -1n;
}

function present(items: ListValue): ListValue {
  return new PlainList(
    [...items].flatMap((item) => (item instanceof Optional && item.value !== undefined ? [item.value] : [])),
  );
}

function end(items: ListValue, index: number): Optional {
  return items.size === 0 ? Optional.none : new Optional(items.at(index));
}

const optionalA: CelType = { kind: 'optional', value: a.type };
const optionals = listOf({ ...any, type: optionalA });

function sized(parameter: Parameter, size: (value: CelValue) => number): readonly Overload[] {
  const run = (value: CelValue): bigint => BigInt(size(value));
  return [fn('size', [parameter], intType, run), method('size', [parameter], intType, run)];
}

export const listFunctions: readonly Overload[] = [
  ...sized(text, (value) => (typeof value === 'string' ? [...value].length : 0)),
  ...sized(bytes, (value) => (value instanceof Uint8Array ? value.length : 0)),
  ...sized(list, (value) => (value instanceof ListValue ? value.size : 0)),
  fn('size', [mapOf(a, { ...any, type: { kind: 'parameter', name: 'B' } })], intType, (map) => BigInt(map.size)),
  method('size', [mapOf(a, { ...any, type: { kind: 'parameter', name: 'B' } })], intType, (map) => BigInt(map.size)),
  ...comparable.flatMap((item) => [
    method('isSorted', [listOf(item)], boolType, isSorted),
    method('max', [listOf(item)], item.type, (items) => extreme('max', items, 1)),
    method('min', [listOf(item)], item.type, (items) => extreme('min', items, -1)),
    method('sort', [listOf(item)], listOf(item).type, (items) => sortedByKeys(items, items)),
  ]),
  method('sum', [listOf(int)], int.type, (items) => checkedInt(total(items, (item) => (int.holds(item) ? item : 0n)))),
  method('sum', [listOf(uint)], uint.type, (items) =>
    checkedUint(total(items, (item) => (item instanceof Uint ? item.value : 0n))),
  ),
  method('sum', [listOf(double)], double.type, (items) =>
    [...items].reduce<number>((sum, item) => sum + Number(item), 0),
  ),
  method(
    'sum',
    [listOf(duration)],
    duration.type,
    (items) => new Duration(total(items, (item) => (item instanceof Duration ? item.nanos : 0n))),
  ),
  method('indexOf', [list, a], intType, place),
  method('lastIndexOf', [list, a], intType, (items, item) => {
    const found = place(new PlainList([...items].reverse()), item);
    return found === -1n ? found : BigInt(items.size - 1) - found;
  }),
  method('slice', [list, int, int], list.type, slice),
  method('flatten', [listOf(list)], list.type, (items) => new PlainList(flat(items, 1n))),
  method('flatten', [listOf(any), int], listOf(any).type, (items, depth) =>
    depth < 0n ? new Failure('level must be non-negative') : new PlainList(flat(items, depth)),
  ),
  method('reverse', [list], list.type, (items) => new PlainList([...items].reverse())),
  method('distinct', [list], list.type, distinct),
  method('first', [list], optionalA, (items) => end(items, 0)),
  method('last', [list], optionalA, (items) => end(items, items.size - 1)),
  fn('lists.range', [int], listOf(int).type, (count) =>
    count < 0n || count > rangeMax
      ? new Failure(`lists.range: size must be between 0 and ${rangeMax}, got ${count}`)
      : new PlainList(Array.from({ length: Number(count) }, (_, index) => BigInt(index))),
  ),
  fn('sets.contains', [list, list], boolType, (items, part) => identities(part).isSubsetOf(identities(items))),
  fn('sets.equivalent', [list, list], boolType, (left, right) => {
    const [one, other] = [identities(left), identities(right)];
    return one.isSubsetOf(other) && other.isSubsetOf(one);
  }),
  fn('sets.intersects', [list, list], boolType, (left, right) => !identities(left).isDisjointFrom(identities(right))),
  fn('optional.unwrap', [optionals], list.type, present),
  method('unwrapOpt', [optionals], list.type, present),
];
