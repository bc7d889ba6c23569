import { boolType, type CelType } from '../check/cel-type.ts';
import { type CelValue, Duration, Failure, type Timestamp, Uint } from '../value/cel-value.ts';
import { timestampAt } from '../value/time-text.ts';
import { compareValues, equality, equalValues, joinLists } from '../value/value-order.ts';
import {
  a,
  b,
  bool,
  bytes,
  double,
  duration,
  fn,
  int,
  listOf,
  mapOf,
  type Overload,
  type Parameter,
  text,
  timestamp,
  uint,
} from './declaration.ts';

const intMin = -(2n ** 63n);
const intMax = 2n ** 63n - 1n;
const uintMax = 2n ** 64n - 1n;

export function checkedInt(value: bigint): bigint | Failure {
  return value >= intMin && value <= intMax ? value : new Failure('integer overflow');
}

export function checkedUint(value: bigint): Uint | Failure {
  return value >= 0n && value <= uintMax ? new Uint(value) : new Failure('unsigned integer overflow');
}

function checkedDuration(nanos: bigint): Duration | Failure {
  const value = checkedInt(nanos);
  return value instanceof Failure ? value : new Duration(value);
}

function checkedTimestamp(nanos: bigint): Timestamp | Failure {
  return timestampAt(nanos) ?? new Failure('timestamp overflow');
}

type Arithmetic = (left: bigint, right: bigint) => bigint | Failure;

/** The same rule for `int` and `uint`. */
function whole(name: string, calculate: Arithmetic): readonly Overload[] {
  return [
    fn(name, [int, int], int.type, (left, right) => {
      const value = calculate(left, right);
      return value instanceof Failure ? value : checkedInt(value);
    }),
    fn(name, [uint, uint], uint.type, (left, right) => {
      const value = calculate(left.value, right.value);
      return value instanceof Failure ? value : checkedUint(value);
    }),
  ];
}

const arithmetic: readonly Overload[] = [
  ...whole('_+_', (left, right) => left + right),
  fn('_+_', [double, double], double.type, (left, right) => left + right),
  fn('_+_', [text, text], text.type, (left, right) => left + right),
  fn('_+_', [bytes, bytes], bytes.type, (left, right) => Uint8Array.from([...left, ...right])),
  fn('_+_', [listOf(a), listOf(a)], listOf(a).type, joinLists),
  fn('_+_', [duration, duration], duration.type, (left, right) => checkedDuration(left.nanos + right.nanos)),
  fn('_+_', [timestamp, duration], timestamp.type, (left, right) => checkedTimestamp(left.nanos + right.nanos)),
  fn('_+_', [duration, timestamp], timestamp.type, (left, right) => checkedTimestamp(left.nanos + right.nanos)),
  ...whole('_-_', (left, right) => left - right),
  fn('_-_', [double, double], double.type, (left, right) => left - right),
  fn('_-_', [duration, duration], duration.type, (left, right) => checkedDuration(left.nanos - right.nanos)),
  fn('_-_', [timestamp, duration], timestamp.type, (left, right) => checkedTimestamp(left.nanos - right.nanos)),
  fn('_-_', [timestamp, timestamp], duration.type, (left, right) => checkedDuration(left.nanos - right.nanos)),
  ...whole('_*_', (left, right) => left * right),
  fn('_*_', [double, double], double.type, (left, right) => left * right),
  ...whole('_/_', (left, right) => (right === 0n ? new Failure('division by zero') : left / right)),
  fn('_/_', [double, double], double.type, (left, right) => left / right),
  ...whole('_%_', (left, right) => (right === 0n ? new Failure('modulus by zero') : left % right)),
  fn('-_', [int], int.type, (value) => checkedInt(-value)),
  fn('-_', [double], double.type, (value) => -value),
  fn('!_', [bool], bool.type, (value) => !value),
];

const numbers: readonly Parameter[] = [int, uint, double];
const ordered: readonly (readonly Parameter[])[] = [
  ...numbers.flatMap((left) => numbers.map((right) => [left, right])),
  ...[bool, text, bytes, timestamp, duration].map((one) => [one, one]),
];

function comparison(name: string, holds: (order: number) => boolean): readonly Overload[] {
  const run = (left: CelValue, right: CelValue): CelValue => {
    const order = compareValues(left, right);
    if (order !== undefined) return holds(order);
    // NaN has no order, but is a number like others.
    const areNumbers = [left, right].every((value) => numbers.some((number) => number.holds(value)));
    return areNumbers ? false : new Failure('no such overload');
  };
  return ordered.map(([left, right]) => ({ ...fn(name, [left ?? a, right ?? a], boolType, run), isTotal: true }));
}

/**
 * The operators. `&&`, `||`, `?:`, field selection and indexing are not functions, because they need not evaluate all
 * operands.
 */
export const operators: readonly Overload[] = [
  ...arithmetic,
  ...comparison('_<_', (order) => order < 0),
  ...comparison('_<=_', (order) => order <= 0),
  ...comparison('_>_', (order) => order > 0),
  ...comparison('_>=_', (order) => order >= 0),
  fn('_==_', [a, a], boolType, equality),
  fn('_!=_', [a, a], boolType, (left, right) => !equalValues(left, right)),
  fn('@in', [a, listOf(a)], boolType, (item, list) => {
    for (const one of list) if (equalValues(one, item)) return true;
    return false;
  }),
  fn('@in', [a, mapOf(a, b)], boolType, (key, map) => map.get(key) !== undefined),
];

/** The signatures of the operators that are not functions, for the type checker. */
export const specialSignatures: Readonly<
  Record<string, readonly (readonly [parts: readonly CelType[], result: CelType])[]>
> = {
  '_&&_': [[[boolType, boolType], boolType]],
  '_||_': [[[boolType, boolType], boolType]],
  '_?_:_': [[[boolType, a.type, a.type], a.type]],
  '_[_]': [
    [[listOf(a).type, int.type], a.type],
    [[mapOf(a, b).type, a.type], b.type],
    [[{ kind: 'optional', value: listOf(a).type }, int.type], { kind: 'optional', value: a.type }],
    [[{ kind: 'optional', value: mapOf(a, b).type }, a.type], { kind: 'optional', value: b.type }],
  ],
  '_[?_]': [
    [[listOf(a).type, int.type], { kind: 'optional', value: a.type }],
    [[mapOf(a, b).type, a.type], { kind: 'optional', value: b.type }],
    [[{ kind: 'optional', value: listOf(a).type }, int.type], { kind: 'optional', value: a.type }],
    [[{ kind: 'optional', value: mapOf(a, b).type }, a.type], { kind: 'optional', value: b.type }],
  ],
};
