import {
  addQuantities,
  compareQuantities,
  formatQuantity,
  parseQuantity,
  type Quantity,
  QuantityError,
} from '../../quantity/quantity.ts';
import { boolType, doubleType, intType } from '../check/cel-type.ts';
import { type CelValue, Failure, OpaqueValue } from '../value/cel-value.ts';
import { fn, int, method, type Overload, opaque, text } from './declaration.ts';

const nano = 1_000_000_000n;

class QuantityValue extends OpaqueValue {
  readonly type = 'kubernetes.Quantity';
  readonly quantity: Quantity;
  /** Whether the notation guarantees an integer: `1k` and `1.5k` do, `1000m` and `1.0` do not. */
  readonly isInteger: boolean;

  constructor(quantity: Quantity, isInteger: boolean) {
    super();
    this.quantity = quantity;
    this.isInteger = isInteger;
  }

  get identity(): string {
    return String(this.quantity.nanos);
  }

  override toString(): string {
    return formatQuantity(this.quantity);
  }
}

const quantity = opaque('kubernetes.Quantity', QuantityValue);
const decimalPowers: Readonly<Record<string, number>> = { '': 0, k: 3, M: 6, G: 9, T: 12, P: 15, E: 18 };

function read(written: string): QuantityValue | Failure {
  try {
    return new QuantityValue(parseQuantity(written), isWrittenWhole(written));
  } catch (error) {
    if (error instanceof QuantityError) return new Failure(error.message);
    throw error;
  }
}

function isWrittenWhole(written: string): boolean {
  const parts = /^[+-]?([0-9]*)(?:\.([0-9]*))?(?:([KMGTPE]i)|([kMGTPE]?)|[eE]([+-]?[0-9]+))$/.exec(written);
  if (parts === null) return false;
  const [, whole = '', fraction = '', binary, decimal = '', exponent] = parts;
  if (whole.length + fraction.length > 18) return false;
  if (binary !== undefined) return fraction === '';
  return (exponent === undefined ? (decimalPowers[decimal] ?? 0) : Number(exponent)) >= fraction.length;
}

function sum(left: QuantityValue, right: QuantityValue, sign: 1n | -1n): QuantityValue {
  const other = { ...right.quantity, nanos: right.quantity.nanos * sign };
  return new QuantityValue(addQuantities(left.quantity, other), left.isInteger && right.isInteger);
}

function ofInt(value: bigint): QuantityValue {
  return new QuantityValue({ nanos: value * nano, style: 'exponent' }, true);
}

const compare = (left: QuantityValue, right: QuantityValue): bigint =>
  BigInt(compareQuantities(left.quantity, right.quantity));

export const quantityFunctions: readonly Overload[] = [
  fn('quantity', [text], quantity.type, read),
  fn('isQuantity', [text], boolType, (written) => read(written) instanceof QuantityValue),
  fn('sign', [quantity], intType, (value) => compare(value, ofInt(0n))),
  method('isGreaterThan', [quantity, quantity], boolType, (left, right) => compare(left, right) > 0n),
  method('isLessThan', [quantity, quantity], boolType, (left, right) => compare(left, right) < 0n),
  method('compareTo', [quantity, quantity], intType, compare),
  method('isInteger', [quantity], boolType, (value) => value.isInteger),
  method(
    'asInteger',
    [quantity],
    intType,
    (value): CelValue =>
      value.isInteger ? value.quantity.nanos / nano : new Failure('cannot convert value to integer'),
  ),
  method('asApproximateFloat', [quantity], doubleType, (value) => Number(value.quantity.nanos) / 1e9),
  method('add', [quantity, quantity], quantity.type, (left, right) => sum(left, right, 1n)),
  method('add', [quantity, int], quantity.type, (left, right) => sum(left, ofInt(right), 1n)),
  method('sub', [quantity, quantity], quantity.type, (left, right) => sum(left, right, -1n)),
  method('sub', [quantity, int], quantity.type, (left, right) => sum(left, ofInt(right), -1n)),
];
