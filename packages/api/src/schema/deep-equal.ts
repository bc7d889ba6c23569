import { isNumeric } from './int64.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Equality of JSON values; the order of keys does not matter, an undefined field is an absent one. */
export function deepEqual(left: unknown, right: unknown): boolean {
  if (left === right) return true;
  // A large floating-point number, such as the bound of a schema, is written without a fraction and read back as an integer.
  if (typeof left === 'bigint' || typeof right === 'bigint')
    return isNumeric(left) && isNumeric(right) && String(left) === String(right);
  if (typeof left !== 'object' || typeof right !== 'object' || left === null || right === null) return false;
  if (Array.isArray(left)) return Array.isArray(right) && equalLists(left, right);
  if (Array.isArray(right)) return false;
  const one = left as Fields;
  const other = right as Fields;
  for (const name in one) if (!deepEqual(one[name], other[name])) return false;
  // A function is what every object inherits under a name such as `constructor`.
  for (const name in other)
    if (other[name] !== undefined && (one[name] === undefined || typeof one[name] === 'function')) return false;
  return true;
}

function equalLists(left: readonly unknown[], right: readonly unknown[]): boolean {
  if (left.length !== right.length) return false;
  for (let at = 0; at < left.length; at += 1) if (!deepEqual(left[at], right[at])) return false;
  return true;
}
