import { FormatValue } from '../functions/named-formats.ts';
import { type CelValue, ListValue, MapValue, OpaqueValue, Optional } from '../value/cel-value.ts';

/** One cost unit is about one simple operation, or reading ten characters. */
const perCharacter = 0.1;
/** A pattern has about one expression for four of its characters. */
const perPatternCharacter = 0.25;
export const listCost = 10;
export const mapCost = 30;
export const objectCost = 40;

type CallCost = (first: CelValue, second: CelValue, result: CelValue) => number;

/** The number of characters, items, entries or bytes. */
function sizeOf(value: CelValue | undefined): number {
  if (typeof value === 'string') return characterCount(value);
  if (value instanceof Uint8Array) return value.length;
  if (value instanceof ListValue || value instanceof MapValue || value instanceof OpaqueValue) return value.size;
  return value instanceof Optional && value.value !== undefined ? sizeOf(value.value) : 1;
}

function characterCount(text: string): number {
  let count = text.length;
  // The second half of a surrogate pair is not a separate character.
  for (let at = 0; at < text.length; at += 1) if ((text.charCodeAt(at) & 0xfc00) === 0xdc00) count -= 1;
  return count;
}

function reading(size: number): number {
  return Math.ceil(size * perCharacter);
}

/** The cost of one pass over a value and its children. */
function traversal(value: CelValue | undefined): number {
  if (typeof value === 'string') return Math.floor(sizeOf(value) * perCharacter);
  if (value instanceof Uint8Array) return Math.floor(value.length * perCharacter);
  let cost = 0;
  if (value instanceof ListValue) for (const item of value) cost += traversal(item);
  else if (value instanceof MapValue)
    for (const key of value.keys()) cost += traversal(key) + traversal(value.get(key));
  else return 1;
  return cost;
}

/** The cost of comparing all items of a list with each other. */
export function sortingCost(keys: CelValue | undefined): number {
  const size = sizeOf(keys);
  const first = keys instanceof ListValue && size > 0 ? keys.at(0) : null;
  const factor = typeof first === 'string' || first instanceof Uint8Array ? 2 + perCharacter : 2;
  return Math.floor(size * size * factor) + 1 + listCost;
}

function matching(text: CelValue, pattern: CelValue): number {
  return reading(1 + sizeOf(text)) * Math.ceil(sizeOf(pattern) * perPatternCharacter);
}

function comparing(left: CelValue, right: CelValue): number {
  if (typeof left === 'bigint' && typeof right === 'bigint') return 1;
  return reading(Math.min(sizeOf(left), sizeOf(right)));
}

const readsFirst: CallCost = (first) => reading(sizeOf(first));
const readsFirstTwice: CallCost = (first) => reading(2 * sizeOf(first));
const readsSecond: CallCost = (_, second) => reading(sizeOf(second));
const traversesFirst: CallCost = (first) => traversal(first);
const makesList: CallCost = (_, _second, result) => sizeOf(result) + 1 + listCost;
const comparesSets =
  (factor: number): CallCost =>
  (left, right) =>
    1 + Math.floor(sizeOf(left) * sizeOf(right) * factor);

/** The costs that differ from 1. They must match Kubernetes, so that the same rules exceed the limit in both. */
const costs: Readonly<Record<string, CallCost>> = {
  ...named('isSorted sum max min indexOf lastIndexOf', traversesFirst),
  ...named('url lowerAscii upperAscii substring trim strings.quote format', readsFirst),
  ...named('cidr isIP isCIDR quantity isQuantity semver isSemver', readsFirst),
  ...named('replace split ip.isCanonical', readsFirstTwice),
  ...named('startsWith endsWith', readsSecond),
  ...named('matches find findAll', matching),
  ...named('slice lists.range reverse', makesList),
  distinct: (list) => sortingCost(list),
  join: (_, _second, result) => reading(2 * sizeOf(result)),
  ip: (first) => (first instanceof OpaqueValue ? 1 : reading(sizeOf(first))),
  contains: (text, part) => reading(sizeOf(text)) * reading(sizeOf(part)),
  containsIP: (range, part) => reading(2 * sizeOf(range)) + textReading(part),
  containsCIDR: (range, part) => reading(2 * sizeOf(range)) + reading(sizeOf(range)) + 1 + textReading(part),
  validate: (format, text) =>
    reading(1 + sizeOf(text)) *
    Math.ceil((format instanceof FormatValue ? format.patternLength : 1) * perPatternCharacter),
  '_==_': comparing,
  '_!=_': comparing,
  'sets.contains': comparesSets(1),
  'sets.intersects': comparesSets(1),
  'sets.equivalent': comparesSets(2),
};

/** These cost 1 if the argument types are only known at run time. */
const costsByType: Readonly<Record<string, CallCost>> = {
  ...named('_<_ _<=_ _>_ _>=_', (left, right) => (isText(left) ? comparing(left, right) : 1)),
  '_+_': (left, right) => (isText(left) ? reading(sizeOf(left) + sizeOf(right)) : 1),
  '@in': (_, list) => (list instanceof ListValue ? list.size : 1),
  string: (value) => (value instanceof Uint8Array ? reading(value.length) : 1),
  bytes: (value) => (typeof value === 'string' ? reading(sizeOf(value)) : 1),
  sort: (list) => sortingCost(list),
  flatten: (list, depth) => sizeOf(list) * Number(depth ?? 1n) + 1 + listCost,
};

/** `isCertain` means that exactly one overload matches the argument types. */
export function callCost(name: string, isCertain: boolean): CallCost | undefined {
  return costs[name] ?? (isCertain ? costsByType[name] : undefined);
}

function named(names: string, cost: CallCost): Readonly<Record<string, CallCost>> {
  return Object.fromEntries(names.split(' ').map((name) => [name, cost]));
}

function isText(value: CelValue): boolean {
  return typeof value === 'string' || value instanceof Uint8Array;
}

function textReading(value: CelValue): number {
  return typeof value === 'string' ? reading(sizeOf(value)) : 0;
}
