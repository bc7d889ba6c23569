import type { Message } from './message.ts';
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
  try {
    return frozenMessage(message, value);
  } catch (error) {
    if (error === inexact) return undefined;
    throw error;
  }
}

const fieldPositions = new WeakMap<Message<object>, ReadonlyMap<string, number>>();

function frozenMessage(message: Message<object>, value: object): object {
  const { fieldList } = message;
  const positions = fieldPositions.get(message) ?? new Map(fieldList.map(({ name }, at) => [name, at]));
  fieldPositions.set(message, positions);
  // Most fields of a message are absent, so sorting the present ones is faster than looking up all.
  const present: number[] = [];
  for (const name in value) {
    const position = positions.get(name);
    if (position === undefined) continue;
    let at = present.length;
    for (; at > 0 && (present[at - 1] as number) > position; at--) present[at] = present[at - 1] as number;
    present[at] = position;
  }
  const copy: Record<string, unknown> = {};
  for (const position of present) {
    const { name, type } = fieldList[position] as (typeof fieldList)[number];
    const given = (value as Fields)[name];
    if (given !== undefined) copy[name] = frozenValue(type, given);
  }
  return Object.freeze(copy);
}

function frozenValue(type: ValueType, value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return exactScalar(value);
  if (Object.isFrozen(value)) return value;
  if (type.kind === 'message') return frozenMessage(type.message, value);
  if (type.kind === 'map') return frozenFields(value as Fields, Object.keys(value).sort());
  if (type.kind === 'list' && type.of.kind === 'message')
    return Object.freeze((value as readonly unknown[]).map((element) => frozenValue(type.of, element)));
  return frozenJson(value);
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
