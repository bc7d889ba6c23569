import type { Int64, Kind } from '@berth/api';

type Message = Pick<Kind['message'], 'fieldList'>;
type NamedField = Message['fieldList'][number];

export type ProtobufKind = Pick<Kind, 'apiVersion' | 'kind'> & { readonly message: Message };

const magic = Buffer.from('k8s\0');

/** An object in Kubernetes' protobuf encoding: `k8s`, a zero byte, and an envelope with its kind. */
export function protobufBody(kind: ProtobufKind, value: object): Buffer {
  return inEnvelope(kind, encoded(kind.message, value));
}

export function inEnvelope(kind: Pick<Kind, 'apiVersion' | 'kind'>, fields: Buffer): Buffer {
  const type = Buffer.concat([field(1, Buffer.from(kind.apiVersion)), field(2, Buffer.from(kind.kind))]);
  return Buffer.concat([magic, field(1, type), field(2, fields)]);
}

/** A field of text, bytes or a message. */
export function field(number: number, bytes: Uint8Array): Buffer {
  return Buffer.concat([varint(number * 8 + 2), varint(bytes.length), bytes]);
}

/** Negative numbers use two's complement. */
function varint(value: Int64): Buffer {
  const bytes: number[] = [];
  for (let left = BigInt.asUintN(64, BigInt(value)); ; left >>= 7n) {
    if (left < 128n) return Buffer.from([...bytes, Number(left)]);
    bytes.push(Number(left % 128n) | 0x80);
  }
}

function integer(number: number, value: Int64): Buffer {
  return Buffer.concat([varint(number * 8), varint(value)]);
}

/** The fields of a message, without an envelope. */
export function encoded({ fieldList }: Message, value: object): Buffer {
  const fields = value as Readonly<Record<string, unknown>>;
  const placed = fieldList.flatMap((known): readonly PlacedBytes[] => {
    const given = fields[known.name];
    return given === undefined || given === null || known.number === 0
      ? []
      : [{ within: known.embeddedIn ?? [], bytes: fieldsOf(known, given) }];
  });
  return assembled(placed);
}

/** Fields that are inline in JSON may be nested messages in protobuf. `within` is the path of field numbers. */
interface PlacedBytes {
  readonly within: readonly number[];
  readonly bytes: readonly Buffer[];
}

function assembled(placed: readonly PlacedBytes[]): Buffer {
  const here = placed.filter(({ within }) => within.length === 0).flatMap(({ bytes }) => bytes);
  const below = Map.groupBy(
    placed.filter(({ within }) => within.length > 0),
    ({ within }) => within[0] ?? 0,
  );
  const inner = [...below].map(([number, inside]) =>
    field(number, assembled(inside.map(({ bytes, within }) => ({ within: within.slice(1), bytes })))),
  );
  return Buffer.concat([...here, ...inner]);
}

function fieldsOf({ number, type }: NamedField, value: unknown): readonly Buffer[] {
  if (type.kind === 'list') return (value as readonly unknown[]).map((element) => fieldOf(number, type.of, element));
  if (type.kind === 'map')
    return Object.entries(value as object).map(([key, element]) =>
      field(number, Buffer.concat([field(1, Buffer.from(key)), fieldOf(2, type.of, element)])),
    );
  return [fieldOf(number, type, value)];
}

function fieldOf(number: number, type: NamedField['type'], value: unknown): Buffer {
  switch (type.kind) {
    case 'message':
      return field(number, encoded(type.message, value as object));
    case 'integer':
      return integer(number, value as Int64);
    case 'boolean':
      return integer(number, value === true ? 1 : 0);
    case 'text':
      return field(number, Buffer.from(value as string));
    case 'bytes':
      return field(number, Buffer.from(value as string, 'base64'));
    case 'quantity':
      return field(number, field(1, Buffer.from(value as string)));
    case 'json':
      return field(number, field(1, Buffer.from(JSON.stringify(value))));
    case 'time':
      return field(number, timeOf(value as string));
    case 'int-or-string':
      return field(number, eitherOf(value as number | string));
    case 'list':
      return field(number, Buffer.concat((value as readonly unknown[]).map((element) => fieldOf(1, type.of, element))));
    case 'map':
      throw new Error('a map cannot be nested in a list or map');
    default:
      return type satisfies never;
  }
}

/** `Time { 1: seconds, 2: nanos }`. */
function timeOf(text: string): Buffer {
  const [, fraction = ''] = /\.(\d+)Z$/.exec(text) ?? [];
  const seconds = Math.floor(Date.parse(text) / 1_000);
  return Buffer.concat([integer(1, seconds), integer(2, Number(fraction.padEnd(9, '0')))]);
}

/** `IntOrString { 1: type, 2: integer, 3: text }`. */
function eitherOf(value: number | string): Buffer {
  if (typeof value === 'number') return Buffer.concat([integer(1, 0), integer(2, value)]);
  return Buffer.concat([integer(1, 1), field(3, Buffer.from(value))]);
}
