import { boolType, type CelType } from '../check/cel-type.ts';
import {
  type CelValue,
  Duration,
  Failure,
  ListValue,
  MapValue,
  Optional,
  Timestamp,
  Uint,
} from '../value/cel-value.ts';
import { a, fn, method, type Overload, optionalOf } from './declaration.ts';

const optional: CelType = { kind: 'optional', value: a.type };

function isEmpty(value: CelValue): boolean {
  if (value instanceof ListValue || value instanceof MapValue) return value.size === 0;
  if (value instanceof Uint8Array) return value.length === 0;
  if (value instanceof Uint) return value.value === 0n;
  if (value instanceof Timestamp || value instanceof Duration) return value.nanos === 0n;
  if (value instanceof Optional) return value.value === undefined;
  return value === null || value === false || value === '' || value === 0n || value === 0;
}

/** The planner special-cases `or` and `orValue`, which evaluate their argument only if the receiver is empty. */
export const optionalFunctions: readonly Overload[] = [
  fn('optional.of', [a], optional, (value) => new Optional(value)),
  fn('optional.ofNonZeroValue', [a], optional, (value) => (isEmpty(value) ? Optional.none : new Optional(value))),
  fn('optional.none', [], optional, () => Optional.none),
  method('value', [optionalOf(a)], a.type, ({ value }) =>
    value === undefined ? new Failure('optional.none() dereference') : value,
  ),
  method('hasValue', [optionalOf(a)], boolType, ({ value }) => value !== undefined),
  method('or', [optionalOf(a), optionalOf(a)], optional, (first, second) =>
    first.value === undefined ? second : first,
  ),
  method('orValue', [optionalOf(a), a], a.type, ({ value }, other) => (value === undefined ? other : value)),
];
