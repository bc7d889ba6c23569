import { base64Decode, base64Encode, base64Error } from '../../schema/base64.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { int64Of, isInteger, isNumeric } from '../../schema/int64.ts';
import type { DataType } from '../check/data-type.ts';
import { type CelValue, Duration, Failure, ListValue, MapValue, Timestamp, typeNameOf, Uint } from './cel-value.ts';
import { durationText, parseTimestamp, parseWordedDuration, timestampText } from './time-text.ts';
import { allEqual, equality, identityText } from './value-order.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Wraps JSON as a CEL value without copying it. `data` is its schema type, if there is one. */
export function jsonValue(value: unknown, data?: DataType): CelValue {
  if (data?.isOpen === true && value !== null) return jsonValue(value);
  if (data !== undefined && !hasType(value, data))
    return new Failure(
      `invalid data, expected ${data.type.kind === 'dyn' ? 'int or string' : data.type.kind}, got ${typeNameOf(jsonValue(value))}`,
    );
  switch (typeof value) {
    case 'boolean':
      return value;
    case 'string':
      return data === undefined ? value : textValue(value, data);
    case 'number':
      return Number.isInteger(value) && data?.type.kind !== 'double' ? BigInt(value) : value;
    case 'bigint':
      return data?.type.kind === 'double' ? Number(value) : value;
    case 'object':
      if (value === null) return null;
      if (Array.isArray(value)) return new JsonList(value, data);
      return data?.fields === undefined ? new JsonMap(value as Fields, data) : new JsonObject(value as Fields, data);
    default:
      return null;
  }
}

/** A value that was stored under an earlier schema may have another type. */
function hasType(value: unknown, { isNullable, type: { kind } }: DataType): boolean {
  if (value === null) return isNullable === true;
  if (Array.isArray(value)) return kind === 'list';
  if (typeof value === 'object') return kind === 'map' || kind === 'object';
  if (typeof value === 'boolean') return kind === 'bool';
  if (isNumeric(value)) return kind === 'double' || (isInteger(value) && (kind === 'int' || kind === 'dyn'));
  return ['string', 'dyn', 'bytes', 'timestamp', 'duration'].includes(kind);
}

/** Converts a CEL value to JSON; undefined if JSON cannot represent it. */
export function plainJson(value: CelValue): unknown {
  if (typeof value === 'bigint') return int64Of(value);
  if (value instanceof Uint) return int64Of(value.value);
  if (value instanceof Uint8Array) return base64Encode(value);
  if (value instanceof Timestamp) return timestampText(value);
  if (value instanceof Duration) return durationText(value);
  if (value instanceof ListValue) return [...value].map(plainJson);
  if (value instanceof MapValue)
    return Object.fromEntries(
      [...value.keys()].map((key) => [String(plainJson(key)), plainJson(value.get(key) ?? null)]),
    );
  return value === null || typeof value !== 'object' ? value : undefined;
}

/** Strings of some formats become bytes, timestamps or durations. */
function textValue(text: string, { isDate, type: { kind } }: DataType): CelValue {
  switch (kind) {
    case 'bytes': {
      const standard = text.replaceAll('-', '+').replaceAll('_', '/');
      return base64Error(standard) === undefined ? base64Decode(standard) : new Failure(`invalid base64: ${text}`);
    }
    case 'timestamp':
      return timeValue(isDate === true ? `${text}T00:00:00Z` : text) ?? new Failure(`invalid time: ${text}`);
    case 'duration':
      return parseWordedDuration(text) ?? new Failure(`invalid duration: ${text}`);
    default:
      return text;
  }
}

/**
 * Rules parse times differently from format validation: the zone or the whole value may be missing, and letters must be
 * uppercase.
 */
function timeValue(text: string): Timestamp | undefined {
  if (text === '') return new Timestamp(0n);
  return /[tz]/.test(text) ? undefined : (parseTimestamp(text) ?? parseTimestamp(`${text}Z`));
}

class JsonMap extends MapValue {
  readonly #fields: Fields;
  readonly #element: DataType | undefined;

  constructor(fields: Fields, data: DataType | undefined) {
    super();
    this.#fields = fields;
    this.#element = data?.element;
  }

  get size(): number {
    let size = 0;
    for (const name in this.#fields) if (this.#fields[name] !== undefined) size += 1;
    return size;
  }

  get(key: CelValue): CelValue | undefined {
    if (typeof key !== 'string' || !Object.hasOwn(this.#fields, key)) return undefined;
    const value = this.#fields[key];
    return value === undefined ? undefined : jsonValue(value, this.#element);
  }

  *keys(): Iterable<CelValue> {
    for (const name in this.#fields) if (this.#fields[name] !== undefined) yield name;
  }
}

/** An object with declared fields. Expressions see its non-null fields under their escaped names. */
class JsonObject extends MapValue {
  override readonly type = 'object';
  readonly #values: Fields;
  readonly #data: DataType;

  constructor(values: Fields, data: DataType) {
    super();
    this.#values = values;
    this.#data = data;
  }

  get size(): number {
    return [...this.keys()].length;
  }

  get(key: CelValue): CelValue | undefined {
    const field = typeof key === 'string' ? this.#data.fields?.get(key) : undefined;
    if (field === undefined || !Object.hasOwn(this.#values, field.name)) return undefined;
    const value = this.#values[field.name];
    return value === undefined || value === null ? undefined : jsonValue(value, field.data);
  }

  /** As in Kubernetes, all fields are counted, and one that the schema does not name is compared where both have it. */
  override equality(other: MapValue): boolean | Failure | undefined {
    if (!(other instanceof JsonObject)) return undefined;
    const { properties } = this.#data;
    const names = Object.keys(this.#values);
    if (names.length !== Object.keys(other.#values).length) return false;
    return allEqual(names, (name) => {
      const [own, theirs] = [this.#values[name], other.#values[name]];
      const data = properties?.get(name);
      if (data === undefined) return theirs === undefined || deepEqual(own, theirs);
      if (own === null || (theirs ?? null) === null) return own === (theirs ?? null);
      return equality(jsonValue(own, data), jsonValue(theirs, data));
    });
  }

  *keys(): Iterable<CelValue> {
    for (const [name, field] of this.#data.fields ?? []) if ((this.#values[field.name] ?? null) !== null) yield name;
  }
}

class JsonList extends ListValue {
  readonly #items: readonly unknown[];
  readonly #data: DataType | undefined;

  constructor(items: readonly unknown[], data: DataType | undefined) {
    super();
    this.#items = items;
    this.#data = data;
  }

  get size(): number {
    return this.#items.length;
  }

  at(index: number): CelValue {
    return jsonValue(this.#items[index], this.#data?.element);
  }

  override get setFailure(): Failure | undefined {
    const isUnfit =
      this.#data?.itemKeys === 'whole' &&
      this.#data.element?.isOpen !== true &&
      this.#items.some((item) => typeof item === 'object');
    return isUnfit ? new Failure('only sets of scalar values can be compared or added') : undefined;
  }

  override itemKey(item: CelValue): string | undefined {
    const keys = this.#data?.itemKeys;
    if (keys === undefined) return undefined;
    if (keys === 'whole' || !(item instanceof MapValue)) return identityText(item);
    return keys.map((key) => identityText(item.get(key) ?? null)).join();
  }
}
