import { type Int64, int64Of } from './int64.ts';

/** The body is not a valid protobuf message of the expected type. */
export class ProtobufError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'ProtobufError';
  }
}

/** Wire types of the encoding; 3 and 4 (groups) are not used by proto2 messages of today. */
export type WireType = 0 | 1 | 2 | 5;

const utf8 = new TextDecoder('utf-8', { fatal: true });

/** The size limits for a body. */
export interface ProtobufBounds {
  /** The nesting depth of messages. */
  readonly depth: number;
  /** Fields, and elements of packed lists; unknown ones count as well. */
  readonly entries: number;
  /** Keys of one map. */
  readonly keys: number;
}

/** Enforces the limits while reading, so that an oversized body is rejected early. */
class ProtobufBudget {
  readonly bounds: ProtobufBounds;
  readonly #keys = new WeakMap<object, number>();
  #entries = 0;

  constructor(bounds: ProtobufBounds) {
    this.bounds = bounds;
  }

  entry(): void {
    if (++this.#entries > this.bounds.entries)
      throw new ProtobufError(`it has more than ${this.bounds.entries} entries`);
  }

  key(map: object): void {
    const keys = (this.#keys.get(map) ?? 0) + 1;
    if (keys > this.bounds.keys) throw new ProtobufError(`it has more than ${this.bounds.keys} keys in one map`);
    this.#keys.set(map, keys);
  }
}

/** Reads one message of the protobuf wire format. Every read checks the end. */
export class ProtobufReader {
  readonly #bytes: Uint8Array;
  readonly #budget: ProtobufBudget;
  readonly #depth: number;
  #at: number;

  private constructor(bytes: Uint8Array, start: number, budget: ProtobufBudget, depth: number) {
    if (depth > budget.bounds.depth) throw new ProtobufError(`it has more than ${budget.bounds.depth} levels`);
    this.#bytes = bytes;
    this.#at = start;
    this.#budget = budget;
    this.#depth = depth;
  }

  /** A whole body, from `start` on. */
  static of(bytes: Uint8Array, start: number, bounds: ProtobufBounds): ProtobufReader {
    return new ProtobufReader(bytes, start, new ProtobufBudget(bounds), 1);
  }

  /** A message inside of this one. */
  message(bytes: Uint8Array = this.bytes()): ProtobufReader {
    return new ProtobufReader(bytes, 0, this.#budget, this.#depth + 1);
  }

  get done(): boolean {
    return this.#at >= this.#bytes.length;
  }

  /** Number and wire type of the next field. */
  tag(): { readonly number: number; readonly wire: WireType } {
    this.#budget.entry();
    const tag = this.#small();
    const wire = tag % 8;
    const number = Math.floor(tag / 8);
    if (number < 1 || number > 0x1fff_ffff) throw new ProtobufError(`${number} is not a valid field number`);
    if (wire !== 0 && wire !== 1 && wire !== 2 && wire !== 5)
      throw new ProtobufError(`${wire} is not a valid wire type`);
    return { number, wire };
  }

  /** Counts a key of a map that is being read. */
  key(map: object): void {
    this.#budget.key(map);
  }

  /** An element of a packed list. */
  packed(): Int64 {
    this.#budget.entry();
    return this.integer();
  }

  /** Nearly all numbers are lengths and tags of one or two bytes. */
  #small(): number {
    const [first = 0x80, second = 0x80] = [this.#bytes[this.#at], this.#bytes[this.#at + 1]];
    if (first < 0x80) {
      this.#at += 1;
      return first;
    }
    if (second < 0x80) {
      this.#at += 2;
      return (first & 0x7f) | (second << 7);
    }
    return Number(this.varint());
  }

  /** An unsigned integer of up to 64 bits. */
  varint(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 70n; shift += 7n) {
      if (this.done) throw new ProtobufError('the message ends inside a number');
      const byte = this.#bytes[this.#at++] ?? 0;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    throw new ProtobufError('a number has more than 64 bits');
  }

  /** int32 and int64: two's complement. */
  integer(): Int64 {
    return int64Of(BigInt.asIntN(64, this.varint()));
  }

  bytes(): Uint8Array {
    const length = this.#small();
    const start = this.#at;
    if (length > this.#bytes.length - start) throw new ProtobufError('the message ends inside a field');
    this.#at = start + length;
    return this.#bytes.subarray(start, this.#at);
  }

  text(): string {
    try {
      return utf8.decode(this.bytes());
    } catch (error) {
      if (error instanceof ProtobufError) throw error;
      throw new ProtobufError('a string is not valid UTF-8');
    }
  }

  skip(wire: WireType): void {
    if (wire === 0) this.varint();
    else if (wire === 2) this.bytes();
    else this.#advance(wire === 1 ? 8 : 4);
  }

  #advance(count: number): void {
    if (count > this.#bytes.length - this.#at) throw new ProtobufError('the message ends inside a field');
    this.#at += count;
  }
}
