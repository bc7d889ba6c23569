import {
  boolType,
  bytesType,
  type CelType,
  doubleType,
  durationType,
  dynType,
  intType,
  listType,
  mapType,
  optionalType,
  stringType,
  timestampType,
  uintType,
} from '../check/cel-type.ts';
import {
  type CelValue,
  Duration,
  ListValue,
  MapValue,
  type OpaqueValue,
  Optional,
  Timestamp,
  Uint,
} from '../value/cel-value.ts';

/** A function parameter: its static type and its run-time type guard. */
export interface Parameter<T extends CelValue = CelValue> {
  readonly type: CelType;
  readonly holds: (value: CelValue) => value is T;
}

/** One signature of a function, with its implementation. */
export interface Overload {
  readonly name: string;
  /** Called as `first.name(others)`. */
  readonly isMethod: boolean;
  readonly parameters: readonly Parameter[];
  readonly result: CelType;
  /** Called with values that passed the parameters' type guards. */
  readonly run: (...values: readonly CelValue[]) => CelValue;
  /** The implementation accepts any values and reports type mismatches itself. */
  readonly isTotal?: true;
}

type Values<P extends readonly Parameter[]> = {
  readonly [I in keyof P]: P[I] extends Parameter<infer T> ? T : never;
};

export function fn<const P extends readonly Parameter[]>(
  name: string,
  parameters: P,
  result: CelType,
  run: (...values: Values<P>) => CelValue,
): Overload {
  return { name, isMethod: false, parameters, result, run: run as unknown as Overload['run'] };
}

export function method<const P extends readonly Parameter[]>(
  name: string,
  parameters: P,
  result: CelType,
  run: (...values: Values<P>) => CelValue,
): Overload {
  return { ...fn(name, parameters, result, run), isMethod: true };
}

function parameter<T extends CelValue>(type: CelType, holds: (value: CelValue) => value is T): Parameter<T> {
  return { type, holds };
}

export const any: Parameter = parameter(dynType, (value): value is CelValue => value !== undefined);
/** A type parameter: any type, but the same throughout a signature. */
export const a: Parameter = parameter({ kind: 'parameter', name: 'A' }, any.holds);
export const b: Parameter = parameter({ kind: 'parameter', name: 'B' }, any.holds);
export const bool: Parameter<boolean> = parameter(boolType, (value) => typeof value === 'boolean');
export const int: Parameter<bigint> = parameter(intType, (value) => typeof value === 'bigint');
export const uint: Parameter<Uint> = parameter(uintType, (value) => value instanceof Uint);
export const double: Parameter<number> = parameter(doubleType, (value) => typeof value === 'number');
export const text: Parameter<string> = parameter(stringType, (value) => typeof value === 'string');
export const bytes: Parameter<Uint8Array> = parameter(bytesType, (value) => value instanceof Uint8Array);
export const timestamp: Parameter<Timestamp> = parameter(timestampType, (value) => value instanceof Timestamp);
export const duration: Parameter<Duration> = parameter(durationType, (value) => value instanceof Duration);

export function listOf(element: Parameter): Parameter<ListValue> {
  const holds = (value: CelValue): value is ListValue =>
    value instanceof ListValue && (value.size === 0 || element.holds(value.at(0)));
  return parameter(listType(element.type), holds);
}

export function mapOf(key: Parameter, value: Parameter): Parameter<MapValue> {
  return parameter(mapType(key.type, value.type), (found) => found instanceof MapValue);
}

export function optionalOf(value: Parameter): Parameter<Optional> {
  return parameter(optionalType(value.type), (found) => found instanceof Optional);
}

/** A parameter for values that only functions can inspect. */
export function opaque<T extends OpaqueValue>(
  name: string,
  valueClass: abstract new (...parts: never[]) => T,
): Parameter<T> {
  const holds = (value: CelValue): value is T => value instanceof valueClass;
  return parameter({ kind: 'opaque', name }, holds);
}
