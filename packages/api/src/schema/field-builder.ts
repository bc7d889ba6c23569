import type { IntOrString } from '../quantity/int-or-string.ts';
import type { Field, FieldOptions } from './field.ts';
import type { Int64 } from './int64.ts';
import type { FieldsOf, Message } from './message.ts';
import type { IntegerType, JsonType, ListFieldOptions, MapType, TextType, ValueType } from './value-type.ts';

/**
 * The builders for schema constants: one function per field type, each taking the protobuf number and description
 * first.
 */

type Optional<Value> = Field<Value, 'optional'>;
type TextOptions = FieldOptions<string> & Omit<TextType, 'kind'>;
type IntegerOptions = FieldOptions<number> & Omit<IntegerType, 'kind' | 'bits'>;

/** A text field whose type is the union of its values. */
export function choice<const Value extends string>(
  number: number,
  description: string,
  facts: { readonly values: readonly Value[] },
): Optional<Value> {
  return text(number, description, facts) as unknown as Optional<Value>;
}

export function text(number: number, description: string, facts: TextOptions = {}): Optional<string> {
  const { values, format, bytesMax, ...rest } = facts;
  return optional(number, description, { kind: 'text', ...given({ values, format, bytesMax }) }, rest);
}

export function int32(number: number, description: string, facts: IntegerOptions = {}): Optional<number> {
  return integer(32, number, description, facts);
}

/** The interface may say `number` where `max` or the server keeps the value below 2^53. Otherwise it must say `Int64`. */
export function int64<Value extends Int64 = Int64>(
  number: number,
  description: string,
  facts: IntegerOptions = {},
): Optional<Value> {
  return integer(64, number, description, facts) as unknown as Optional<Value>;
}

export function flag(number: number, description: string, facts: FieldOptions<boolean> = {}): Optional<boolean> {
  return optional(number, description, { kind: 'boolean' }, facts);
}

/** Base64 text in JSON. */
export function bytes(number: number, description: string, facts: FieldOptions<string> = {}): Optional<string> {
  return optional(number, description, { kind: 'bytes' }, facts);
}

export function quantity(number: number, description: string, facts: FieldOptions<string> = {}): Optional<string> {
  return optional(number, description, { kind: 'quantity' }, facts);
}

export function time(number: number, description: string, facts: FieldOptions<string> = {}): Optional<string> {
  return optional(number, description, { kind: 'time', precision: 'seconds' }, facts);
}

export function microTime(number: number, description: string, facts: FieldOptions<string> = {}): Optional<string> {
  return optional(number, description, { kind: 'time', precision: 'micros' }, facts);
}

export function intOrString(
  number: number,
  description: string,
  facts: FieldOptions<IntOrString> = {},
): Optional<IntOrString> {
  return optional(number, description, { kind: 'int-or-string' }, facts);
}

export function json(
  number: number,
  description: string,
  facts: FieldOptions<Readonly<Record<string, unknown>>> = {},
): Optional<Readonly<Record<string, unknown>>> {
  return optional(number, description, { kind: 'json' }, facts);
}

/** A JSON object with a custom reader, because its fields are not those of a message. */
export function readJson<Value extends object>(
  number: number,
  description: string,
  read: NonNullable<JsonType['read']>,
): Optional<Value> {
  return optional(number, description, { kind: 'json', read }, {});
}

/** One message. */
export function nested<Value extends object>(
  number: number,
  description: string,
  message: Message<Value>,
  facts: FieldOptions<Value> = {},
): Optional<Value> {
  return optional(number, description, { kind: 'message', message }, facts);
}

/** A list of messages. */
export function list<Element extends object>(
  number: number,
  description: string,
  message: Message<Element>,
  facts: FieldOptions<readonly Element[]> & ListFieldOptions = {},
): Optional<readonly Element[]> {
  return listOf(number, description, { kind: 'message', message }, facts);
}

export function texts(
  number: number,
  description: string,
  facts: FieldOptions<readonly string[]> & ListFieldOptions & { readonly each?: Omit<TextType, 'kind'> } = {},
): Optional<readonly string[]> {
  const { each, ...rest } = facts;
  return listOf(number, description, { kind: 'text', ...each }, rest);
}

export function integers(
  number: number,
  description: string,
  facts: FieldOptions<readonly number[]> &
    ListFieldOptions & { readonly each?: Omit<IntegerType, 'kind' | 'bits'> } = {},
): Optional<readonly number[]> {
  const { each, ...rest } = facts;
  return listOf(number, description, { kind: 'integer', bits: 64, ...each }, rest);
}

export function quantities(
  number: number,
  description: string,
  facts: FieldOptions<readonly string[]> & ListFieldOptions = {},
): Optional<readonly string[]> {
  return listOf(number, description, { kind: 'quantity' }, facts);
}

type TextMap = Readonly<Record<string, string>>;
type MapOptions = FieldOptions<TextMap> & Omit<MapType, 'kind' | 'of'>;

export function textMap(number: number, description: string, facts: MapOptions = {}): Optional<TextMap> {
  return mapOf(number, description, { kind: 'text' }, facts);
}

type TextListMap = Readonly<Record<string, readonly string[]>>;

export function textListMap(
  number: number,
  description: string,
  facts: FieldOptions<TextListMap> = {},
): Optional<TextListMap> {
  return optional(number, description, { kind: 'map', of: { kind: 'list', of: { kind: 'text' } } }, facts);
}

export function quantityMap(number: number, description: string, facts: MapOptions = {}): Optional<TextMap> {
  return mapOf(number, description, { kind: 'quantity' }, facts);
}

export function timeMap(number: number, description: string, facts: MapOptions = {}): Optional<TextMap> {
  return mapOf(number, description, { kind: 'time', precision: 'seconds' }, facts);
}

export function bytesMap(number: number, description: string, facts: MapOptions = {}): Optional<TextMap> {
  return mapOf(number, description, { kind: 'bytes' }, facts);
}

/** Messages by name. */
export function nestedMap<Value extends object>(
  number: number,
  description: string,
  message: Message<Value>,
  facts: FieldOptions<Readonly<Record<string, Value>>> = {},
): Optional<Readonly<Record<string, Value>>> {
  return optional(number, description, { kind: 'map', of: { kind: 'message', message } }, facts);
}

/** The fields of an embedded struct: inlined in JSON, but in a nested message with this number in protobuf. */
export function embedded<Value extends object>(number: number, message: Message<Value>): FieldsOf<Value> {
  const fields = message.fieldList.map(({ name, ...field }) => [
    name,
    { ...field, embeddedIn: [number, ...(field.embeddedIn ?? [])] },
  ]);
  return Object.fromEntries(fields) as FieldsOf<Value>;
}

function integer(bits: 32 | 64, number: number, description: string, facts: IntegerOptions): Optional<number> {
  const { min, max, rule, ...rest } = facts;
  return optional(number, description, { kind: 'integer', bits, ...given({ min, max, rule }) }, rest);
}

function listOf<Element>(
  number: number,
  description: string,
  of: ValueType,
  facts: FieldOptions<readonly Element[]> & ListFieldOptions,
): Optional<readonly Element[]> {
  const { listType, mapKeys, mergeKey, unique, mayRepeat, itemsMax, ...rest } = facts;
  const listFacts = given({ listType, mapKeys, mergeKey, unique, mayRepeat, itemsMax });
  return optional(number, description, { kind: 'list', of, ...listFacts }, rest);
}

function mapOf(number: number, description: string, of: ValueType, facts: MapOptions): Optional<TextMap> {
  const { atomic, ...rest } = facts;
  return optional(number, description, { kind: 'map', of, ...given({ atomic }) }, rest);
}

function optional<Value>(
  number: number,
  description: string,
  type: ValueType,
  facts: FieldOptions<Value>,
): Optional<Value> {
  return { number, description, presence: 'optional', type, ...facts };
}

type MayLack<T, K extends keyof T> = undefined extends T[K] ? K : never;

/** The type with possibly undefined fields made optional. */
export type Given<T> = { [K in keyof T as Exclude<K, MayLack<T, K>>]: T[K] } & {
  [K in keyof T as MayLack<T, K>]?: Exclude<T[K], undefined>;
};

/** The entries that have a value. */
export function given<T extends object>(fields: T): Given<T> {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as Given<T>;
}
