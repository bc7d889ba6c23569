import {
  type CelValue,
  Duration,
  Failure,
  ListValue,
  MapValue,
  OpaqueValue,
  Optional,
  Timestamp,
  TypeName,
  typeNameOf,
  Uint,
} from '../value/cel-value.ts';
import { durationText, timestampText } from '../value/time-text.ts';
import { doubleText } from './conversions.ts';

export type Verb = 's' | 'd' | 'f' | 'e' | 'b' | 'x' | 'X' | 'o';

export interface FormatClause {
  /** The literal text before the clause. */
  readonly before: string;
  readonly verb: Verb;
  readonly precision: number;
}

const clauseShape = /%(?:%|(?:\.([0-9]{1,9}))?(.))/gsu;
const precisionMax = 1000;

/** Parses the format string of `format`, or returns its error. */
export function formatClauses(
  pattern: string,
): { readonly clauses: readonly FormatClause[]; readonly after: string } | { readonly error: string } {
  const clauses: FormatClause[] = [];
  let before = '';
  let at = 0;
  for (const found of pattern.matchAll(clauseShape)) {
    const [whole, precision, verb] = found;
    before += pattern.slice(at, found.index);
    at = found.index + whole.length;
    if (verb === undefined) {
      before += '%';
      continue;
    }
    if (!isVerb(verb)) return { error: `could not parse formatting clause: unrecognized formatting clause "${verb}"` };
    const places = precision === undefined ? 6 : Number(precision);
    if (places > precisionMax) return { error: `precision ${places} is more than ${precisionMax}` };
    clauses.push({ before, verb, precision: places });
    before = '';
  }
  const after = before + pattern.slice(at);
  return after.endsWith('%') && !pattern.endsWith('%%')
    ? { error: 'could not parse formatting clause: unexpected end of string' }
    : { clauses, after };
}

function isVerb(letter: string): letter is Verb {
  return letter.length === 1 && 'sdfebxXo'.includes(letter);
}

/** The types that each clause accepts, and the error message for others. */
export const clauseTypes: Readonly<Record<Verb, { readonly types: readonly string[]; readonly rule: string }>> = {
  s: {
    types: 'string bool bytes int uint double map list type timestamp duration null_type'.split(' '),
    rule: 'string clause can only be used on strings, bools, bytes, ints, doubles, maps, lists, types, durations, and timestamps',
  },
  d: { types: ['int', 'uint'], rule: 'decimal clause can only be used on integers' },
  f: { types: ['double', 'string'], rule: 'fixed-point clause can only be used on doubles' },
  e: { types: ['double', 'string'], rule: 'scientific clause can only be used on doubles' },
  b: { types: ['int', 'uint', 'bool'], rule: 'only integers and bools can be formatted as binary' },
  x: {
    types: ['int', 'uint', 'string', 'bytes'],
    rule: 'only integers, byte buffers, and strings can be formatted as hex',
  },
  X: {
    types: ['int', 'uint', 'string', 'bytes'],
    rule: 'only integers, byte buffers, and strings can be formatted as hex',
  },
  o: { types: ['int', 'uint'], rule: 'octal clause can only be used on integers' },
};

/** `"%s is %d".format(["a", 5])` */
export function formatText(pattern: string, values: ListValue): CelValue {
  const parsed = formatClauses(pattern);
  if ('error' in parsed) return new Failure(parsed.error);
  let written = '';
  for (const [index, { before, precision, verb }] of parsed.clauses.entries()) {
    if (index >= values.size) return new Failure(`index ${index} out of range`);
    const value = values.at(index);
    const part = clauseText(verb, precision, value);
    if (part === undefined)
      return new Failure(`error during formatting: ${clauseTypes[verb].rule}, was given ${typeNameOf(value)}`);
    written += before + part;
  }
  return written + parsed.after;
}

function clauseText(verb: Verb, precision: number, value: CelValue): string | undefined {
  const whole = typeof value === 'bigint' ? value : value instanceof Uint ? value.value : undefined;
  switch (verb) {
    case 's':
      return plainText(value);
    case 'd':
      return whole?.toString();
    case 'o':
      return whole?.toString(8);
    case 'b':
      return typeof value === 'boolean' ? String(Number(value)) : whole?.toString(2);
    case 'x':
    case 'X': {
      const bytes = typeof value === 'string' ? new TextEncoder().encode(value) : value;
      const hex = bytes instanceof Uint8Array ? bytes.toHex() : whole?.toString(16);
      return verb === 'X' ? hex?.toUpperCase() : hex;
    }
    default: {
      const number = typeof value === 'string' ? infinities.get(value) : value;
      if (typeof number !== 'number') return undefined;
      if (!Number.isFinite(number)) return Number.isNaN(number) ? 'NaN' : number > 0 ? '∞' : '-∞';
      return verb === 'f' ? fixedText(number, precision) : scientificText(number);
    }
  }
}

const infinities: ReadonlyMap<string, number> = new Map([
  ['NaN', Number.NaN],
  ['Infinity', Infinity],
  ['-Infinity', -Infinity],
]);

/** Formats with commas as thousands separators (en-US). */
function fixedText(value: number, precision: number): string {
  const [whole = '', fraction] = value.toFixed(Math.min(precision, 100)).split('.');
  const grouped = whole.replace(/\B(?=([0-9]{3})+$)/g, ',');
  return fraction === undefined ? grouped : `${grouped}.${fraction}`;
}

const superscripts: readonly string[] = [...'⁰¹²³⁴⁵⁶⁷⁸⁹'];

function scientificText(value: number): string {
  const [mantissa = '', exponent = ''] = value.toExponential(6).split('e');
  const digits = exponent.slice(1).padStart(2, '0');
  const power = [...digits].map((digit) => superscripts[Number(digit)] ?? '').join('');
  return `${mantissa}×10${exponent.startsWith('-') ? '⁻' : ''}${power}`;
}

function plainText(value: CelValue): string | undefined {
  if (typeof value === 'number') return doubleText(value);
  if (value instanceof Timestamp) return timestampText(value);
  return value instanceof Duration ? durationText(value) : nestedText(value, (text) => text);
}

/** Inside lists and maps, strings are quoted and doubles have six decimal places. */
function nestedText(value: CelValue, quoted: (text: string) => string = JSON.stringify): string | undefined {
  if (value === null) return 'null';
  if (typeof value === 'string') return quoted(value);
  if (typeof value === 'number') return value.toFixed(6);
  if (value instanceof Uint) return String(value.value);
  if (value instanceof Uint8Array) {
    const text = new TextDecoder().decode(value);
    return quoted(text) === text ? text : `b${quoted(text)}`;
  }
  if (value instanceof TypeName) return value.name;
  if (value instanceof Timestamp) return `timestamp("${timestampText(value)}")`;
  if (value instanceof Duration) return `duration("${durationText(value)}")`;
  if (value instanceof ListValue) {
    const items = [...value].map((item) => nestedText(item));
    return items.includes(undefined) ? undefined : `[${items.join(', ')}]`;
  }
  if (value instanceof MapValue) {
    const entries = [...value.keys()].map((key) => [nestedText(key), nestedText(value.get(key) ?? null)]);
    if (entries.flat().includes(undefined)) return undefined;
    return `{${entries
      .map((entry) => entry.join(':'))
      .sort()
      .join(', ')}}`;
  }
  return value instanceof Optional || value instanceof OpaqueValue || value instanceof Failure
    ? undefined
    : String(value);
}
