import { formatMicroTime, formatTime } from '../text/time.ts';
import { unreachable } from '../unreachable.ts';
import { base64Encode } from './base64.ts';
import { type Int64, parseExactJson } from './int64.ts';
import type { Message, NamedField } from './message.ts';
import { omittedFields } from './omitted-fields.ts';
import { ProtobufError, type ProtobufReader, type WireType } from './protobuf-reader.ts';
import type { ValueType } from './value-type.ts';

type Fields = Record<string, unknown>;

/**
 * Converts a message in Kubernetes' protobuf encoding to JSON, which must then be decoded like any JSON: it includes
 * zero values, and unknown fields are skipped. Embedded structs are nested messages, and a Time without seconds is
 * null.
 */
export function protobufDecode(message: Message<object>, reader: ProtobufReader): Readonly<Fields> {
  const value: Fields = {};
  readMessage(message, reader, value);
  return value;
}

interface FieldTable {
  readonly byNumber: ReadonlyMap<number, NamedField>;
  /** The tables of nested messages whose fields are inlined in JSON. */
  readonly embedded: ReadonlyMap<number, FieldTable>;
  /** The names of omitted fields. They get a placeholder, which decoding reports. */
  readonly omitted?: ReadonlyMap<number, string>;
}

const tables = new WeakMap<Message<object>, FieldTable>();

function tableOf(message: Message<object>): FieldTable {
  let table = tables.get(message);
  if (table === undefined) {
    const omitted = omittedFields.filter(([owner]) => owner === message.name);
    table = { ...tableFor(message.fieldList, 0), omitted: new Map(omitted.map(([, number, name]) => [number, name])) };
    tables.set(message, table);
  }
  return table;
}

/** The table for the fields that are embedded at least `depth` levels deep. */
function tableFor(fields: readonly NamedField[], depth: number): FieldTable {
  const own = fields.filter(({ embeddedIn = [], number }) => embeddedIn.length === depth && number > 0);
  const below = fields.filter(({ embeddedIn = [] }) => embeddedIn.length > depth);
  const groups = Map.groupBy(below, ({ embeddedIn = [] }) => embeddedIn[depth] ?? 0);
  return {
    byNumber: new Map(own.map((field) => [field.number, field])),
    embedded: new Map([...groups].map(([number, group]) => [number, tableFor(group, depth + 1)])),
  };
}

function readMessage(message: Message<object>, reader: ProtobufReader, into: Fields): void {
  readFields(tableOf(message), reader, into);
}

function readFields(table: FieldTable, reader: ProtobufReader, into: Fields): void {
  while (!reader.done) {
    const { number, wire } = reader.tag();
    const field = table.byNumber.get(number);
    const embedded = table.embedded.get(number);
    if (field !== undefined) readField(field, wire, reader, into);
    else if (embedded !== undefined && wire === 2) readFields(embedded, reader.message(), into);
    else {
      reader.skip(wire);
      const name = table.omitted?.get(number);
      if (name !== undefined) into[name] = true;
    }
  }
}

function readField({ name, type }: NamedField, wire: WireType, reader: ProtobufReader, into: Fields): void {
  if (type.kind === 'list') {
    into[name] ??= [];
    const list = into[name] as unknown[];
    if (type.of.kind === 'integer' && wire === 2) readPacked(reader.message(), list);
    else list.push(readValue(type.of, wire, reader));
  } else if (type.kind === 'map') {
    into[name] ??= {};
    readEntry(type.of, inner(wire, reader), into[name] as Fields);
  } else {
    into[name] = readValue(type, wire, reader);
  }
}

function readPacked(reader: ProtobufReader, list: unknown[]): void {
  while (!reader.done) list.push(reader.packed());
}

function readEntry(of: ValueType, reader: ProtobufReader, map: Fields): void {
  let key = '';
  let value: unknown = null;
  while (!reader.done) {
    const { number, wire } = reader.tag();
    if (number === 1 && wire === 2) key = reader.text();
    else if (number === 2) value = readValue(of, wire, reader);
    else reader.skip(wire);
  }
  reader.key(map);
  // Define an own property even for `__proto__`, which decoding rejects later.
  Object.defineProperty(map, key, { value, enumerable: true, configurable: true, writable: true });
}

function readValue(type: ValueType, wire: WireType, reader: ProtobufReader): unknown {
  switch (type.kind) {
    case 'integer':
      expectWire(0, wire);
      return reader.integer();
    case 'boolean':
      expectWire(0, wire);
      return reader.varint() !== 0n;
    case 'text':
      expectWire(2, wire);
      return reader.text();
    case 'bytes':
      return base64Encode(expectBytes(wire, reader));
    case 'message': {
      const value: Fields = {};
      readMessage(type.message, inner(wire, reader), value);
      return value;
    }
    case 'quantity':
      return readQuantity(inner(wire, reader));
    case 'time':
      return readTime(type.precision, inner(wire, reader));
    case 'int-or-string':
      return readIntOrString(inner(wire, reader));
    case 'json':
      return readJson(inner(wire, reader));
    case 'list':
      return readItems(type.of, inner(wire, reader));
    case 'map':
      throw new ProtobufError('a map cannot be nested in a list or map');
    default:
      return unreachable(type);
  }
}

/** A list inside of a map is a message with the items as its first field, e.g. `ExtraValue { 1: repeated string }`. */
function readItems(of: ValueType, reader: ProtobufReader): readonly unknown[] {
  const items: unknown[] = [];
  while (!reader.done) {
    const { number, wire } = reader.tag();
    if (number === 1) items.push(readValue(of, wire, reader));
    else reader.skip(wire);
  }
  return items;
}

/** `Quantity { 1: string }`. */
function readQuantity(reader: ProtobufReader): unknown {
  return single(reader, 1, 2, () => reader.text()) ?? '0';
}

/** `Time { 1: seconds int64, 2: nanos int32 }`; empty means absence. */
function readTime(precision: 'seconds' | 'micros', reader: ProtobufReader): string | null {
  let seconds: number | undefined;
  let nanos = 0;
  while (!reader.done) {
    const { number, wire } = reader.tag();
    if (number === 1 && wire === 0) seconds = Number(reader.integer());
    else if (number === 2 && wire === 0) nanos = Number(reader.integer());
    else reader.skip(wire);
  }
  if (seconds === undefined) return null;
  const wallMs = seconds * 1000 + nanos / 1_000_000;
  return precision === 'seconds' ? formatTime(wallMs) : formatMicroTime(wallMs);
}

/** `IntOrString { 1: type (0 int, 1 string), 2: intVal, 3: strVal }`. */
function readIntOrString(reader: ProtobufReader): Int64 | string {
  let isText = false;
  let integer: Int64 = 0;
  let text = '';
  while (!reader.done) {
    const { number, wire } = reader.tag();
    if (number === 1 && wire === 0) isText = reader.integer() === 1;
    else if (number === 2 && wire === 0) integer = reader.integer();
    else if (number === 3 && wire === 2) text = reader.text();
    else reader.skip(wire);
  }
  return isText ? text : integer;
}

/** `FieldsV1 { 1: raw JSON }`. */
function readJson(reader: ProtobufReader): unknown {
  const text = single(reader, 1, 2, () => reader.text());
  if (text === undefined || text === '') return {};
  try {
    return parseExactJson(text);
  } catch {
    throw new ProtobufError('a raw field does not contain valid JSON');
  }
}

function single<Value>(
  reader: ProtobufReader,
  wanted: number,
  wantedWire: WireType,
  read: () => Value,
): Value | undefined {
  let value: Value | undefined;
  while (!reader.done) {
    const { number, wire } = reader.tag();
    if (number === wanted && wire === wantedWire) value = read();
    else reader.skip(wire);
  }
  return value;
}

function expectBytes(wire: WireType, reader: ProtobufReader): Uint8Array {
  expectWire(2, wire);
  return reader.bytes();
}

/** The message that a field holds. */
function inner(wire: WireType, reader: ProtobufReader): ProtobufReader {
  expectWire(2, wire);
  return reader.message();
}

function expectWire(wanted: WireType, found: WireType): void {
  if (wanted !== found) throw new ProtobufError(`expected wire type ${wanted}, found ${found}`);
}
