import { joinPath } from '../errors/field-error-list.ts';
import { canonicalQuantity, QuantityError } from '../quantity/quantity.ts';
import { formatMicroTime, formatTime, isFormattedTime, parseTime } from '../text/time.ts';
import { unreachable } from '../unreachable.ts';
import { base64Encode, base64Error, canonicalBase64 } from './base64.ts';
import { type Int64, isNumeric } from './int64.ts';
import type { Message, NamedField } from './message.ts';
import { omittedFields } from './omitted-fields.ts';
import { sortedKeys } from './sorted-json.ts';
import type { IntegerType, JsonType, ValueType } from './value-type.ts';

/** A value of the wrong JSON type, reported in the wording of Kubernetes' decoder. */
export interface DecodeError {
  readonly path: string;
  readonly message: string;
}

export interface Decoded<T> {
  /** A new object with known fields only, canonical quantities and times, and no values that mean absence. */
  readonly value: T;
  /** Paths of dropped fields, e.g. `spec.containers[0].imag`, in the order of the input. */
  readonly unknownFields: readonly string[];
  /** The feature gates of those that Kubernetes knows, by path. */
  readonly gates?: ReadonlyMap<string, string> | undefined;
  readonly decodeErrors: readonly DecodeError[];
  /** About spellings in the input, which `value` may no longer have. */
  readonly warnings?: readonly string[] | undefined;
}

type Json = Readonly<Record<string, unknown>>;

/** The maximum number of unknown fields, and of type errors, that are reported. */
const reportsMax = 100;

/** Parses untrusted JSON by the schema. `null` means absence, as in Go. The input is not changed. */
export function structuralDecode<T extends object>(message: Message<T>, input: unknown): Decoded<T> {
  const walk = new DecodeWalk();
  const value = walk.message(message, input);
  return {
    value: value as T,
    unknownFields: walk.unknownFields,
    gates: walk.gates,
    decodeErrors: walk.decodeErrors,
    warnings: walk.warnings,
  };
}

class DecodeWalk {
  readonly unknownFields: string[] = [];
  gates: Map<string, string> | undefined;
  readonly decodeErrors: DecodeError[] = [];
  warnings: string[] | undefined;
  readonly #place: (string | number)[] = [];
  /** The message that holds the field being decoded; its name is part of Kubernetes' wording. */
  #owner: Message<object> | undefined;

  message(message: Message<object>, input: unknown): object {
    if (typeof input !== 'object' || input === null || Array.isArray(input)) {
      this.#mistyped(input, `v1.${shortName(message)}`);
      return {};
    }
    const owner = this.#owner;
    this.#owner = message;
    const value: Record<string, unknown> = {};
    for (const name in input) {
      if (!Object.hasOwn(input, name)) continue;
      const given = (input as Json)[name];
      const field = message.fieldsByName.get(name);
      if (field === undefined) {
        if (given !== undefined) this.#unknown(name);
      } else if (given !== undefined && given !== null) {
        this.#place.push(name);
        const decoded = this.#value(field.type, given);
        this.#place.pop();
        if (decoded !== undefined && (field.keepZero === true || !isZero(field, decoded))) value[name] = decoded;
      }
    }
    this.#owner = owner;
    return value;
  }

  #value(type: ValueType, given: unknown): unknown {
    switch (type.kind) {
      case 'text':
        if (typeof given !== 'string') return this.#mistyped(given, 'string');
        this.#warn(type.format?.warning?.(given));
        return type.format?.canonical?.(given) ?? given;
      case 'integer':
        return this.#integer(type, given);
      case 'boolean':
        return typeof given === 'boolean' ? given : this.#mistyped(given, 'bool');
      case 'quantity':
        return this.#quantity(given);
      case 'time':
        return this.#time(type.precision, given);
      case 'int-or-string':
        if (typeof given === 'string') return given;
        return this.#integer({ kind: 'integer', bits: 32 }, given);
      case 'bytes':
        return this.#bytes(given);
      case 'json':
        return this.#json(type, given);
      case 'list':
        return this.#list(type.of, given);
      case 'map':
        return this.#map(type.of, given);
      case 'message':
        return this.message(type.message, given);
      default:
        return unreachable(type);
    }
  }

  #list(of: ValueType, given: unknown): unknown {
    if (!Array.isArray(given)) return this.#mistyped(given, goType({ kind: 'list', of }));
    return given.map((element: unknown, index) => {
      this.#place.push(index);
      const decoded = this.#value(of, element ?? zeroOf(of));
      this.#place.pop();
      return decoded;
    });
  }

  #map(of: ValueType, given: unknown): unknown {
    if (typeof given !== 'object' || Array.isArray(given)) return this.#mistyped(given, goType({ kind: 'map', of }));
    const map: Record<string, unknown> = {};
    for (const key of sortedKeys(given as Json)) {
      this.#place.push(`[${key}]`);
      if (key === '__proto__') this.#error('the key "__proto__" is not accepted');
      else map[key] = this.#value(of, (given as Json)[key] ?? zeroOf(of));
      this.#place.pop();
    }
    return map;
  }

  #integer(type: IntegerType, given: unknown): Int64 | undefined {
    if (typeof given === 'bigint' && type.bits === 64) return given;
    const isWhole = typeof given === 'number' && Number.isSafeInteger(given);
    if (isWhole && (type.bits === 64 || (given >= -(2 ** 31) && given < 2 ** 31))) return given === 0 ? 0 : given;
    return this.#mistyped(given, `int${type.bits}`, isNumeric(given) ? `number ${given}` : undefined);
  }

  #quantity(given: unknown): string | undefined {
    if (typeof given !== 'string' && !isNumeric(given)) return this.#mistyped(given, 'resource.Quantity');
    try {
      return canonicalQuantity(String(given).trim());
    } catch (error) {
      if (!(error instanceof QuantityError)) throw error;
      return this.#error(error.message);
    }
  }

  #time(precision: 'seconds' | 'micros', given: unknown): string | undefined {
    if (typeof given !== 'string') return this.#mistyped(given, 'v1.Time');
    if (precision === 'seconds' && isFormattedTime(given)) return given;
    const wallMs = parseTime(given);
    if (wallMs === undefined) {
      return this.#error(`parsing time ${JSON.stringify(given)}: must be RFC 3339, e.g. "2006-01-02T15:04:05Z"`);
    }
    return precision === 'seconds' ? formatTime(wallMs) : formatMicroTime(wallMs);
  }

  #bytes(given: unknown): string | undefined {
    // Go also reads a list of byte values.
    if (Array.isArray(given) && given.every((byte) => Number.isInteger(byte) && byte >= 0 && byte < 256))
      return base64Encode(Uint8Array.from(given));
    if (typeof given !== 'string') return this.#mistyped(given, '[]uint8');
    const error = base64Error(given);
    return error === undefined ? canonicalBase64(given) : this.#error(error);
  }

  #json({ read }: JsonType, given: unknown): unknown {
    if (typeof given !== 'object' || given === null || Array.isArray(given)) return this.#mistyped(given, 'object');
    if (read === undefined) return given;
    return read(given as Json, {
      unknown: (path) => this.#unknown(...path),
      mistyped: (path, wanted, found) => {
        this.#place.push(...path);
        this.#mistyped(found, wanted);
        this.#place.length -= path.length;
      },
    });
  }

  #warn(text: string | undefined): void {
    if (text === undefined) return;
    this.warnings ??= [];
    if (this.warnings.length < reportsMax) this.warnings.push(`${joinPath(this.#place)}: ${text}`);
  }

  #unknown(...path: readonly string[]): void {
    if (this.unknownFields.length >= reportsMax) return;
    const field = joinPath([...this.#place, ...path]);
    this.unknownFields.push(field);
    const gate = omittedFields.find(([owner, , name]) => owner === this.#owner?.name && name === path[0])?.[3];
    if (gate !== undefined) this.gates = (this.gates ?? new Map<string, string>()).set(field, gate);
  }

  #mistyped(given: unknown, wanted: string, found = jsonKind(given)): undefined {
    const place = joinPath(this.#place);
    const target =
      this.#place.length === 0
        ? 'Go value'
        : `Go struct field ${this.#owner === undefined ? '' : shortName(this.#owner)}.${place}`;
    return this.#error(`json: cannot unmarshal ${found} into ${target} of type ${wanted}`, { named: true });
  }

  #error(text: string, { named } = { named: false }): undefined {
    if (this.decodeErrors.length >= reportsMax) return;
    const path = joinPath(this.#place);
    this.decodeErrors.push({ path, message: named ? text : `${path}: ${text}` });
  }
}

function isZero(field: NamedField, value: unknown): boolean {
  if (field.type.kind === 'list') return (value as readonly unknown[]).length === 0;
  if (field.type.kind === 'map') return Object.keys(value as object).length === 0;
  return value === '' || value === 0 || value === false;
}

/** What Go makes of a null inside a list or map. */
function zeroOf(type: ValueType): unknown {
  switch (type.kind) {
    case 'text':
    case 'bytes':
      return '';
    case 'integer':
    case 'int-or-string':
      return 0;
    case 'quantity':
      return '0';
    case 'boolean':
      return false;
    case 'list':
      return [];
    case 'time':
      return undefined;
    case 'json':
    case 'map':
    case 'message':
      return {};
    default:
      return unreachable(type);
  }
}

function jsonKind(value: unknown): string {
  if (value === null || value === undefined) return 'null';
  if (Array.isArray(value)) return 'array';
  if (isNumeric(value)) return 'number';
  return typeof value === 'boolean' ? 'bool' : typeof value;
}

function shortName(message: Message<object>): string {
  return message.name.slice(message.name.lastIndexOf('.') + 1);
}

function goType(type: ValueType): string {
  switch (type.kind) {
    case 'text':
      return 'string';
    case 'integer':
      return `int${type.bits}`;
    case 'boolean':
      return 'bool';
    case 'quantity':
      return 'resource.Quantity';
    case 'time':
      return 'v1.Time';
    case 'int-or-string':
      return 'intstr.IntOrString';
    case 'bytes':
      return '[]uint8';
    case 'json':
      return 'object';
    case 'list':
      return `[]${goType(type.of)}`;
    case 'map':
      return `map[string]${goType(type.of)}`;
    case 'message':
      return `v1.${shortName(type.message)}`;
    default:
      return unreachable(type);
  }
}
