import type { Message } from './message.ts';
import { sortedKeys } from './sorted-json.ts';
import type { ValueType } from './value-type.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Thrown inside the walk, for a value that JSON would not read back as the same value. */
const inexact = Symbol('inexact');

/**
 * Like `canonicalOrder`, but the copy is deeply frozen and equals what parsing its JSON gives. Parts that are frozen
 * already come from stored objects, so they are in order and are shared instead of copied. Undefined for the rare object
 * that JSON would change, such as one with a floating-point number above 2^53.
 */
export function frozenCopy(message: Message<object>, value: object): object | undefined {
  presentCount = 0;
  try {
    return frozenMessage(message, value);
  } catch (error) {
    if (error === inexact) return undefined;
    throw error;
  }
}

const fieldPositions = new WeakMap<Message<object>, ReadonlyMap<string, number>>();
/** A stack with the positions of the present fields, of all messages that the walk is in. */
const present: number[] = [];
let presentCount = 0;

function frozenMessage(message: Message<object>, value: object): object {
  const { fieldList } = message;
  let positions = fieldPositions.get(message);
  if (positions === undefined) {
    positions = new Map(fieldList.map(({ name }, at) => [name, at]));
    fieldPositions.set(message, positions);
  }
  // Most fields of a message are absent, so sorting the present ones is faster than looking up all.
  const start = presentCount;
  for (const name in value) {
    const position = positions.get(name);
    if (position === undefined) continue;
    let at = presentCount++;
    for (; at > start && (present[at - 1] as number) > position; at--) present[at] = present[at - 1] as number;
    present[at] = position;
  }
  const copy: Record<string, unknown> = {};
  for (let at = start; at < presentCount; at += 1) {
    const { name, type } = fieldList[present[at] as number] as (typeof fieldList)[number];
    const given = (value as Fields)[name];
    if (given !== undefined) copy[name] = frozenValue(type, given);
  }
  presentCount = start;
  return Object.freeze(copy);
}

function frozenValue(type: ValueType, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return exactScalar(value);
  if (Object.isFrozen(value)) return value;
  if (type.kind === 'message') return frozenMessage(type.message, value);
  if (type.kind === 'map') return frozenFields(value as Fields, sortedKeys(value));
  if (type.kind === 'list' && type.of.kind === 'message') return frozenList(type.of, value as readonly unknown[]);
  return frozenJson(value);
}

/** A closure in `frozenValue` would allocate its context for every scalar too. */
function frozenList(of: ValueType, elements: readonly unknown[]): readonly unknown[] {
  return Object.freeze(elements.map((element) => frozenValue(of, element)));
}

function frozenJson(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return exactScalar(value);
  if (Object.isFrozen(value)) return value;
  return Array.isArray(value)
    ? Object.freeze(value.map(frozenJson))
    : frozenFields(value as Fields, Object.keys(value));
}

function frozenFields(fields: Fields, keys: readonly string[]): Fields {
  const copy: Record<string, unknown> = {};
  for (const key of keys) {
    if (key === '__proto__') throw inexact;
    if (fields[key] !== undefined) copy[key] = frozenJson(fields[key]);
  }
  return Object.freeze(copy);
}

function exactScalar(value: unknown): unknown {
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return value;
  if (Number.isSafeInteger(value) && !Object.is(value, -0)) return value;
  throw inexact;
}
