/** A run-time value. `int` is a bigint, and `double` is a number. */
export type CelValue =
  | null
  | boolean
  | bigint
  | number
  | string
  | Uint8Array
  | Uint
  | Timestamp
  | Duration
  | ListValue
  | MapValue
  | Optional
  | TypeName
  | OpaqueValue
  | Failure;

/** A value of type `uint`. */
export class Uint {
  readonly value: bigint;

  constructor(value: bigint) {
    this.value = value;
  }
}

/** Nanoseconds since the Unix epoch. */
export class Timestamp {
  readonly nanos: bigint;

  constructor(nanos: bigint) {
    this.nanos = nanos;
  }
}

export class Duration {
  readonly nanos: bigint;

  constructor(nanos: bigint) {
    this.nanos = nanos;
  }
}

/** A value that may be missing: `optional.of(1)`, `object.?field`. */
export class Optional {
  static readonly none: Optional = new Optional(undefined);
  readonly value: CelValue | undefined;

  constructor(value: CelValue | undefined) {
    this.value = value;
  }
}

/** The result of `type(value)`. */
export class TypeName {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }
}

/** An evaluation error. It is a value, because `true || failure` is true. */
export class Failure {
  readonly message: string;

  constructor(message: string) {
    this.message = message;
  }
}

/** A value that only functions can inspect, such as a quantity. */
export abstract class OpaqueValue {
  /** e.g. `kubernetes.Quantity`. */
  abstract readonly type: string;
  /** The same for equal values of the type. */
  abstract readonly identity: string;
  /** Its size for cost calculations. */
  readonly size: number = 1;
}

export abstract class ListValue implements Iterable<CelValue> {
  abstract readonly size: number;

  /** The error if the list can be neither compared nor concatenated. */
  get setFailure(): Failure | undefined {
    return undefined;
  }

  /** The item at an index below `size`. */
  abstract at(index: number): CelValue;

  *[Symbol.iterator](): Iterator<CelValue> {
    for (let index = 0; index < this.size; index += 1) yield this.at(index);
  }

  /**
   * For sets and keyed lists, a string that identifies an item; undefined for other lists. Such lists are equal
   * regardless of order, and concatenation drops duplicates.
   */
  itemKey(_item: CelValue): string | undefined {
    return undefined;
  }
}

export class PlainList extends ListValue {
  readonly #items: readonly CelValue[];

  constructor(items: readonly CelValue[]) {
    super();
    this.#items = items;
  }

  get size(): number {
    return this.#items.length;
  }

  at(index: number): CelValue {
    return this.#items[index] ?? null;
  }
}

export abstract class MapValue {
  /** For objects, the name of their type. */
  readonly type: string = 'map';
  abstract readonly size: number;

  abstract get(key: CelValue): CelValue | undefined;
  abstract keys(): Iterable<CelValue>;

  /** Overrides equality if it depends on fields that expressions cannot access. */
  equality(_other: MapValue): boolean | Failure | undefined {
    return undefined;
  }
}

/** A map literal. Numeric keys are equal across numeric types. */
export class PlainMap extends MapValue {
  readonly #entries = new Map<unknown, readonly [key: CelValue, value: CelValue]>();
  override readonly type: string;

  constructor(entries: Iterable<readonly [CelValue, CelValue]>, type = 'map') {
    super();
    this.type = type;
    for (const [key, value] of entries) this.#entries.set(plainKey(key), [key, value]);
  }

  get size(): number {
    return this.#entries.size;
  }

  get(key: CelValue): CelValue | undefined {
    return this.#entries.get(plainKey(key))?.[1];
  }

  *keys(): Iterable<CelValue> {
    for (const [key] of this.#entries.values()) yield key;
  }
}

function plainKey(key: CelValue): unknown {
  if (key instanceof Uint) return key.value;
  return typeof key === 'number' && Number.isInteger(key) ? BigInt(key) : key;
}

export function typeNameOf(value: CelValue): string {
  switch (typeof value) {
    case 'boolean':
      return 'bool';
    case 'bigint':
      return 'int';
    case 'number':
      return 'double';
    case 'string':
      return 'string';
    default:
  }
  if (value === null) return 'null_type';
  if (value instanceof ListValue) return 'list';
  if (value instanceof MapValue || value instanceof OpaqueValue) return value.type;
  if (value instanceof Uint) return 'uint';
  if (value instanceof Uint8Array) return 'bytes';
  if (value instanceof Timestamp) return 'google.protobuf.Timestamp';
  if (value instanceof Duration) return 'google.protobuf.Duration';
  if (value instanceof Optional) return 'optional_type';
  return value instanceof TypeName ? 'type' : 'error';
}
