import {
  type CelValue,
  Duration,
  Failure,
  ListValue,
  MapValue,
  OpaqueValue,
  Optional,
  PlainList,
  Timestamp,
  TypeName,
  typeNameOf,
  Uint,
} from './cel-value.ts';

export function equalValues(left: CelValue, right: CelValue): boolean {
  return equality(left, right) === true;
}

/** `left == right`. Values of different types are unequal, but numbers are compared by value: `dyn(1) == 1.0`. */
export function equality(left: CelValue, right: CelValue): boolean | Failure {
  if (left instanceof Failure) return left;
  // A list or map that holds NaN or an invalid value is not even equal to itself.
  if (left instanceof ListValue) return right instanceof ListValue && equalLists(left, right);
  if (left instanceof MapValue) return right instanceof MapValue && (left.equality(right) ?? equalMaps(left, right));
  if (left === right) return true;
  const [one, other] = [numberIn(left), numberIn(right)];
  if (one !== undefined || other !== undefined)
    return one !== undefined && other !== undefined && one >= other && one <= other;
  if (left instanceof OpaqueValue)
    return right instanceof OpaqueValue && left.type === right.type && left.identity === right.identity;
  if (left instanceof Optional && right instanceof Optional)
    return left.value !== undefined && right.value !== undefined
      ? equalValues(left.value, right.value)
      : left.value === right.value;
  if (left instanceof TypeName) return right instanceof TypeName && left.name === right.name;
  return compareValues(left, right) === 0;
}

/** Negative, zero or positive; undefined if the values are not comparable. */
export function compareValues(left: CelValue, right: CelValue): number | undefined {
  const [one, other] = [numberIn(left), numberIn(right)];
  if (one !== undefined && other !== undefined) return order(one, other);
  if (typeof left === 'string' && typeof right === 'string') return compareTexts(left, right);
  if (typeof left === 'boolean' && typeof right === 'boolean') return Number(left) - Number(right);
  const [moment, otherMoment] = [nanosIn(left), nanosIn(right)];
  if (moment !== undefined && otherMoment !== undefined && left?.constructor === right?.constructor)
    return order(moment, otherMoment);
  if (left instanceof Uint8Array && right instanceof Uint8Array) return compareBytes(left, right);
  return undefined;
}

function order(left: bigint | number, right: bigint | number): number | undefined {
  if (left < right) return -1;
  if (left > right) return 1;
  return left >= right ? 0 : undefined;
}

function numberIn(value: CelValue): bigint | number | undefined {
  if (typeof value === 'bigint' || typeof value === 'number') return value;
  return value instanceof Uint ? value.value : undefined;
}

function nanosIn(value: CelValue): bigint | undefined {
  return value instanceof Timestamp || value instanceof Duration ? value.nanos : undefined;
}

/** Compares by code point. JavaScript's order would put surrogate pairs before some other characters. */
function compareTexts(left: string, right: string): number {
  if (left === right) return 0;
  let at = 0;
  while (left[at] === right[at]) at += 1;
  const isInside = (text: string): boolean => at > 0 && /[\udc00-\udfff]/.test(text[at] ?? '');
  if (isInside(left) || isInside(right)) at -= 1;
  return (left.codePointAt(at) ?? -1) - (right.codePointAt(at) ?? -1);
}

function compareBytes(left: Uint8Array, right: Uint8Array): number {
  const at = left.findIndex((byte, index) => byte !== right[index]);
  if (at === -1) return left.length - right.length;
  return (left[at] ?? -1) - (right[at] ?? -1);
}

/** The first result that is not true, or true. */
export function allEqual<T>(parts: Iterable<T>, compare: (part: T) => boolean | Failure): boolean | Failure {
  for (const part of parts) {
    const answer = compare(part);
    if (answer !== true) return answer;
  }
  return true;
}

function equalLists(left: ListValue, right: ListValue): boolean | Failure {
  if (left.size !== right.size) return false;
  if (left.setFailure !== undefined) return left.setFailure;
  const keyed = itemsByKey(left);
  let index = 0;
  if (keyed === undefined) return allEqual(left, (item) => equality(item, right.at(index++)));
  const unmatched = new Set(keyed.keys());
  const answer = allEqual(right, (item) => {
    const key = left.itemKey(item) ?? '';
    unmatched.delete(key);
    return keyed.has(key) && equality(keyed.get(key) ?? null, item);
  });
  return answer === true ? unmatched.size === 0 : answer;
}

/** `left + right`. */
export function joinLists(left: ListValue, right: ListValue): ListValue | Failure {
  if (left.setFailure !== undefined) return left.setFailure;
  const keyed = itemsByKey(left);
  if (keyed === undefined) return new PlainList([...left, ...right]);
  for (const item of right) keyed.set(left.itemKey(item) ?? '', item);
  return new PlainList([...keyed.values()]);
}

function itemsByKey(list: ListValue): Map<string, CelValue> | undefined {
  if (list.size === 0 || list.itemKey(list.at(0)) === undefined) return undefined;
  return new Map([...list].map((item) => [list.itemKey(item) ?? '', item]));
}

/** The same for equal values of one type, and for no others. */
export function identityText(value: CelValue): string {
  if (value instanceof ListValue) return `[${[...value].map(identityText).join(',')}]`;
  if (value instanceof MapValue)
    return `{${[...value.keys()].map((key) => `${identityText(key)}:${identityText(value.get(key) ?? null)}`).sort()}}`;
  if (typeof value === 'string') return JSON.stringify(value);
  if (value instanceof OpaqueValue) return `${value.type}(${value.identity})`;
  if (value instanceof Timestamp || value instanceof Duration) return `${typeNameOf(value)}(${value.nanos})`;
  if (value instanceof Optional) return `optional(${value.value === undefined ? '' : identityText(value.value)})`;
  if (value instanceof TypeName) return `type(${value.name})`;
  if (value instanceof Uint8Array) return `bytes(${value.join()})`;
  return value instanceof Uint || typeof value === 'bigint' ? `${numberIn(value)}` : `${value}`;
}

function equalMaps(left: MapValue, right: MapValue): boolean | Failure {
  if (left.size !== right.size) return false;
  return allEqual(left.keys(), (key) => {
    const [one, other] = [left.get(key), right.get(key)];
    return one !== undefined && other !== undefined && equality(one, other);
  });
}
