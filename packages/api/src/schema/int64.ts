/**
 * A 64-bit integer of the API: a `number` while that is exact, a `bigint` beyond 2^53. Each value has one representation, so `===` works, and so do
 * `<` and `>`. Arithmetic needs `Number(value)` or `secondsToMs`.
 */
export type Int64 = number | bigint;

const int64End = 2n ** 63n;

// Objects are written with JSON.stringify in many places, which throws on a bigint unless it has this method (docs/internals/api.md).
Object.defineProperty(BigInt.prototype, 'toJSON', {
  configurable: true,
  writable: true,
  value(this: bigint): unknown {
    return (JSON as JSON & { rawJSON(text: string): unknown }).rawJSON(String(this));
  },
});

/** The representation of an integer. Outside of 64 bits it becomes a floating-point number, as in Kubernetes. */
export function int64Of(value: bigint): Int64 {
  const number = Number(value);
  return Number.isSafeInteger(number) || value < -int64End || value >= int64End ? number : value;
}

/** Whether a JSON value is a number of either representation. */
export function isNumeric(value: unknown): value is number | bigint {
  return typeof value === 'number' || typeof value === 'bigint';
}

/** Whether a JSON value is a number without a fraction. */
export function isInteger(value: unknown): value is Int64 {
  return typeof value === 'bigint' || Number.isInteger(value);
}

/** 2^53 has 16 digits. The first pattern skips through ordinary text quickly; the second rules out most digits inside of strings. */
const manyDigits = /\d\d\d\d\d\d\d\d\d\d\d\d\d\d\d\d/;
const longNumber = /(?:^|[\s,:[-])\d{16,19}(?:$|[\s,\]}])/;

/** `JSON.parse` that keeps 64-bit integers exactly. Only texts that contain one take the slower way through a reviver. */
export function parseExactJson(text: string): unknown {
  return manyDigits.test(text) && longNumber.test(text) ? JSON.parse(text, keepDigits) : JSON.parse(text);
}

function keepDigits(_key: string, value: unknown, context?: { readonly source?: string }): unknown {
  if (typeof value !== 'number' || Number.isSafeInteger(value)) return value;
  const source = context?.source ?? '';
  return /^-?\d{16,19}$/.test(source) ? int64Of(BigInt(source)) : value;
}

/** 100 years. A longer duration means "never", and would give times that RFC 3339 cannot express. */
const durationSecondsMax = 100 * 365 * 86_400;

/** A duration field in milliseconds, at most 100 years. */
export function secondsToMs(seconds: Int64): number {
  return Math.min(Number(seconds), durationSecondsMax) * 1000;
}
