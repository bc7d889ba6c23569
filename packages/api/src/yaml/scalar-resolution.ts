import { int64Of } from '../schema/int64.ts';

/** The value that a plain scalar resolves to. */
export type ScalarValue = string | number | bigint | boolean | null;

const words: ReadonlyMap<string, ScalarValue> = new Map<string, ScalarValue>([
  ...['', '~', 'null', 'Null', 'NULL'].map((word): [string, ScalarValue] => [word, null]),
  ...['y', 'Y', 'yes', 'Yes', 'YES', 'true', 'True', 'TRUE', 'on', 'On', 'ON'].map((word): [string, ScalarValue] => [
    word,
    true,
  ]),
  ...['n', 'N', 'no', 'No', 'NO', 'false', 'False', 'FALSE', 'off', 'Off', 'OFF'].map((word): [string, ScalarValue] => [
    word,
    false,
  ]),
  ...['.inf', '.Inf', '.INF', '+.inf', '+.Inf', '+.INF'].map((word): [string, ScalarValue] => [word, Infinity]),
  ...['-.inf', '-.Inf', '-.INF'].map((word): [string, ScalarValue] => [word, -Infinity]),
  ...['.nan', '.NaN', '.NAN'].map((word): [string, ScalarValue] => [word, Number.NaN]),
]);

const beginsNumber = /^[-+.0-9]/;
const prefixed = /^([-+]?)0([bB][01]+|[oO]?[0-7]+|[xX][0-9a-fA-F]+)$/;
const decimal = /^[-+]?(?:\.[0-9]+|[0-9]+(?:\.[0-9]*)?)(?:[eE][-+]?[0-9]+)?$/;

/**
 * Kubernetes uses YAML 1.1 without dates and times, plus the `0o17` of 1.2: `yes` is true and `0777` is 511, while
 * `12:30` and `.` are strings.
 */
export function resolveScalar(text: string): ScalarValue {
  if (text.length <= 5) {
    const word = words.get(text);
    if (word !== undefined) return word;
  }
  if (!beginsNumber.test(text)) return text;
  const digits = text.replaceAll('_', '');
  const [, sign, based] = prefixed.exec(digits) ?? [];
  if (based !== undefined) return wholeNumber(/^\d/.test(based) ? `0o${based}` : `0${based}`, sign, text);
  if (/^[-+]?\d+$/.test(digits)) return wholeNumber(digits.replace(/^[-+]/, ''), digits.slice(0, 1), text);
  if (!decimal.test(digits)) return text;
  const number = Number(digits);
  return Number.isFinite(number) ? number : text;
}

/** A 64-bit integer has at most this many characters, in binary with its prefix. */
const digitsMax = 66;

/** `literal` is in JavaScript syntax. A number that is too large to represent stays a string. */
function wholeNumber(literal: string, sign: string | undefined, text: string): ScalarValue {
  const number = Number(literal);
  if (number > Number.MAX_SAFE_INTEGER && literal.length <= digitsMax)
    return int64Of(sign === '-' ? -BigInt(literal) : BigInt(literal));
  if (!Number.isFinite(number)) return text;
  return sign === '-' && number !== 0 ? -number : number;
}
