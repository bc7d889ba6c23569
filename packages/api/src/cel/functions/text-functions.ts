import { type CelValue, Failure, PlainList } from '../value/cel-value.ts';
import { fn, int, listOf, method, type Overload, text } from './declaration.ts';
import { formatText } from './format-text.ts';

/** The maximum length of a result. Without it, a short expression could exhaust memory. */
const resultLengthMax: number = 16 * 1024 * 1024;

const textList = listOf(text).type;
const wholeCount = (count: bigint): number => (count < 0n ? Infinity : Number(count));

function outOfRange(index: bigint): Failure {
  return new Failure(`index out of range: ${index}`);
}

/** Indexes count code points, not UTF-16 code units. */
function indexOf(whole: string, part: string, from: bigint): CelValue {
  if (from < 0n) return outOfRange(from);
  const characters = [...whole];
  const start = Number(from);
  if (part === '') return BigInt(Math.min(start, characters.length));
  const before = characters.slice(0, start).join('').length;
  const found = start >= characters.length ? -1 : whole.indexOf(part, before);
  return found === -1 ? -1n : BigInt([...whole.slice(0, found)].length);
}

function lastIndexOf(whole: string, part: string, from: bigint | undefined): CelValue {
  if (from !== undefined && from < 0n) return outOfRange(from);
  const characters = [...whole];
  const start = from === undefined ? characters.length : Number(from);
  if (part === '') return BigInt(Math.min(start, characters.length));
  if (from !== undefined && start >= characters.length) return -1n;
  const found = whole.lastIndexOf(part, characters.slice(0, start).join('').length);
  return found === -1 ? -1n : BigInt([...whole.slice(0, found)].length);
}

function substring(whole: string, from: bigint, to: bigint | undefined): CelValue {
  const characters = [...whole];
  const length = BigInt(characters.length);
  const end = to ?? length;
  if (to !== undefined && from > to) return new Failure(`invalid substring range. start: ${from}, end: ${to}`);
  if (from < 0n || from > length) return outOfRange(from);
  if (end < 0n || end > length) return outOfRange(end);
  return characters.slice(Number(from), Number(end)).join('');
}

function split(whole: string, separator: string, count: number): CelValue {
  const parts = separator === '' ? [...whole] : whole.split(separator);
  if (parts.length <= count) return new PlainList(parts);
  return new PlainList(count === 0 ? [] : [...parts.slice(0, count - 1), parts.slice(count - 1).join(separator)]);
}

function replace(whole: string, old: string, next: string, count: number): CelValue {
  const parts = old === '' ? ['', ...whole, ''] : whole.split(old);
  const replaced = Math.min(parts.length - 1, count);
  if (whole.length + replaced * next.length > resultLengthMax)
    return new Failure(`replace: the result would be longer than ${resultLengthMax} characters`);
  const head = parts.slice(0, replaced + 1).join(next);
  return [head, ...parts.slice(replaced + 1)].join(old);
}

const quoteEscapes: Readonly<Record<string, string>> = {
  '\x07': '\\a',
  '\b': '\\b',
  '\f': '\\f',
  '\n': '\\n',
  '\r': '\\r',
  '\t': '\\t',
  '\v': '\\v',
  '\\': '\\\\',
  '"': '\\"',
};

function upper(whole: string): string {
  return whole.replace(/[a-z]+/g, (letters) => letters.toUpperCase());
}

function lower(whole: string): string {
  return whole.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

function join(list: Iterable<CelValue>, separator: string): CelValue {
  const parts: string[] = [];
  for (const item of list) {
    if (typeof item !== 'string') return new Failure('join: invalid input: an item is not a string');
    parts.push(item);
  }
  return parts.join(separator);
}

export const textFunctions: readonly Overload[] = [
  method('contains', [text, text], { kind: 'bool' }, (whole, part) => whole.includes(part)),
  method('startsWith', [text, text], { kind: 'bool' }, (whole, part) => whole.startsWith(part)),
  method('endsWith', [text, text], { kind: 'bool' }, (whole, part) => whole.endsWith(part)),
  method('charAt', [text, int], text.type, (whole, index) => {
    const characters = [...whole];
    return index < 0n || index > characters.length ? outOfRange(index) : (characters[Number(index)] ?? '');
  }),
  method('indexOf', [text, text], int.type, (whole, part) => indexOf(whole, part, 0n)),
  method('indexOf', [text, text, int], int.type, indexOf),
  method('lastIndexOf', [text, text], int.type, (whole, part) => lastIndexOf(whole, part, undefined)),
  method('lastIndexOf', [text, text, int], int.type, lastIndexOf),
  method('lowerAscii', [text], text.type, lower),
  method('upperAscii', [text], text.type, upper),
  method('replace', [text, text, text], text.type, (whole, old, next) => replace(whole, old, next, Infinity)),
  method('replace', [text, text, text, int], text.type, (whole, old, next, count) =>
    replace(whole, old, next, wholeCount(count)),
  ),
  method('split', [text, text], textList, (whole, separator) => split(whole, separator, Infinity)),
  method('split', [text, text, int], textList, (whole, separator, count) => split(whole, separator, wholeCount(count))),
  method('substring', [text, int], text.type, (whole, from) => substring(whole, from, undefined)),
  method('substring', [text, int, int], text.type, substring),
  method('trim', [text], text.type, (whole) => whole.replace(/^[\s\x85]+|[\s\x85]+$/g, '')),
  method(
    'format',
    [text, listOf({ type: { kind: 'dyn' }, holds: (value): value is CelValue => value !== undefined })],
    text.type,
    formatText,
  ),
  method('join', [listOf(text)], text.type, (list) => join(list, '')),
  method('join', [listOf(text), text], text.type, join),
  fn(
    'strings.quote',
    [text],
    text.type,
    (whole) => `"${[...whole].map((character) => quoteEscapes[character] ?? character).join('')}"`,
  ),
];
