import { type CelValue, Failure, type Timestamp, TypeName, typeNameOf } from '../value/cel-value.ts';
import { durationText, parseDuration, parseTimestamp, timestampAt, timestampText } from '../value/time-text.ts';
import { a, any, bool, bytes, double, duration, fn, int, type Overload, text, timestamp, uint } from './declaration.ts';
import { checkedInt, checkedUint } from './operators.ts';

const billion = 1_000_000_000n;

const truths: ReadonlyMap<string, boolean> = new Map([
  ...['1', 't', 'T', 'true', 'TRUE', 'True'].map((word) => [word, true] as const),
  ...['0', 'f', 'F', 'false', 'FALSE', 'False'].map((word) => [word, false] as const),
]);

function impossible(from: string, to: string): Failure {
  const [source, target] = [from, to].map((type) => `'${type}'`);
  return new Failure(`type conversion error from ${source} to ${target}`);
}

function truncated(value: number): bigint | undefined {
  return Number.isFinite(value) ? BigInt(Math.trunc(value)) : undefined;
}

function decoded(value: Uint8Array): CelValue {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(value);
  } catch {
    return new Failure('invalid UTF-8 in bytes, cannot convert to string');
  }
}

const decimal = /^[+-]?(?:[0-9]+\.?[0-9]*|\.[0-9]+)(?:[eE][+-]?[0-9]+)?$/;
const infinite: ReadonlyMap<string, number> = new Map([
  ['inf', Infinity],
  ['infinity', Infinity],
  ['nan', Number.NaN],
]);

function parseDouble(value: string): number | undefined {
  if (decimal.test(value)) return Number(value);
  const word = infinite.get(value.toLowerCase().replace(/^[+-]/, ''));
  return word !== undefined && value.startsWith('-') ? -word : word;
}

/** The shortest representation, with an exponent beyond six digits: `1`, `0.5`, `1e+06`. */
export function doubleText(value: number): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'NaN' : value > 0 ? '+Inf' : '-Inf';
  const [mantissa = '', exponent = ''] = value.toExponential().split('e');
  const power = Number(exponent);
  if (value === 0 || (power >= -4 && power < 6)) return String(value);
  return `${mantissa}e${power < 0 ? '-' : '+'}${String(Math.abs(power)).padStart(2, '0')}`;
}

export const conversions: readonly Overload[] = [
  fn('dyn', [a], any.type, (value) => value),
  fn('type', [a], { kind: 'type', of: a.type }, (value) => new TypeName(typeNameOf(value))),
  fn('bool', [bool], bool.type, (value) => value),
  fn('bool', [text], bool.type, (value) => truths.get(value) ?? impossible('string', 'bool')),
  fn('int', [int], int.type, (value) => value),
  fn('int', [uint], int.type, ({ value }) => checkedInt(value)),
  fn('int', [double], int.type, (value) => checkedInt(truncated(value) ?? 2n ** 64n)),
  fn('int', [text], int.type, (value) =>
    /^[+-]?[0-9]{1,40}$/.test(value) ? checkedInt(BigInt(value.replace('+', ''))) : impossible('string', 'int'),
  ),
  fn('int', [timestamp], int.type, ({ nanos }) => (nanos - (((nanos % billion) + billion) % billion)) / billion),
  fn('int', [duration], int.type, ({ nanos }) => nanos),
  fn('uint', [uint], uint.type, (value) => value),
  fn('uint', [int], uint.type, checkedUint),
  fn('uint', [double], uint.type, (value) => checkedUint(truncated(value) ?? -1n)),
  fn('uint', [text], uint.type, (value) =>
    /^[0-9]{1,40}$/.test(value) ? checkedUint(BigInt(value)) : impossible('string', 'uint'),
  ),
  fn('double', [double], double.type, (value) => value),
  fn('double', [int], double.type, Number),
  fn('double', [uint], double.type, ({ value }) => Number(value)),
  fn('double', [text], double.type, (value) => parseDouble(value) ?? impossible('string', 'double')),
  fn('string', [text], text.type, (value) => value),
  fn('string', [bool], text.type, String),
  fn('string', [int], text.type, String),
  fn('string', [uint], text.type, ({ value }) => String(value)),
  fn('string', [double], text.type, doubleText),
  fn('string', [bytes], text.type, decoded),
  fn('string', [timestamp], text.type, timestampText),
  fn('string', [duration], text.type, durationText),
  fn('bytes', [bytes], bytes.type, (value) => value),
  fn('bytes', [text], bytes.type, (value) => new TextEncoder().encode(value)),
  fn('timestamp', [timestamp], timestamp.type, (value) => value),
  fn(
    'timestamp',
    [text],
    timestamp.type,
    (value) => parseTimestamp(value) ?? impossible('string', 'google.protobuf.Timestamp'),
  ),
  fn(
    'timestamp',
    [int],
    timestamp.type,
    (value): Timestamp | Failure => timestampAt(value * billion) ?? new Failure('timestamp overflow'),
  ),
  fn('duration', [duration], duration.type, (value) => value),
  fn(
    'duration',
    [text],
    duration.type,
    (value) => parseDuration(value) ?? impossible('string', 'google.protobuf.Duration'),
  ),
];

/** Conversions of constants are evaluated at compile time, so an invalid one is a compile error. */
export const conversionNames: ReadonlySet<string> = new Set(conversions.map(({ name }) => name));
