import type { ExpressionError } from './expression-error.ts';

export interface QuotedForm {
  /** Backslashes are literal. */
  readonly isRaw: boolean;
  readonly isBytes: boolean;
  /** The offset of the literal, including its prefix. */
  readonly start: number;
  error(at: number, detail: string): ExpressionError;
}

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  '\\': '\\',
  "'": "'",
  '"': '"',
  '`': '`',
  '?': '?',
};
/** Digits that follow, and their base. */
const numbered: Readonly<Record<string, readonly [count: number, base: number]>> = {
  x: [2, 16],
  X: [2, 16],
  u: [4, 16],
  U: [8, 16],
};

/** Reads from after the opening quote through the closing quote. */
export function readQuoted(
  text: string,
  from: number,
  quote: string,
  form: QuotedForm,
): { readonly value: string | Uint8Array; readonly end: number } {
  const encoder = new TextEncoder();
  const bytes: number[] = [];
  let value = '';
  let at = from;
  const add = (part: string): void => {
    if (form.isBytes) bytes.push(...encoder.encode(part));
    else value += part;
  };
  while (!text.startsWith(quote, at)) {
    const character = text[at];
    if (character === undefined || (character === '\n' && quote.length === 1))
      throw form.error(form.start, `token recognition error at: '${text.slice(form.start, at)}'`);
    if (character !== '\\' || form.isRaw) {
      // A raw string keeps the backslash, and a quote after it does not terminate the string.
      const taken = character === '\\' ? text.slice(at, at + 2) : String.fromCodePoint(text.codePointAt(at) ?? 0);
      add(taken);
      at += taken.length;
      continue;
    }
    const letter = text[at + 1] ?? '';
    const plain = escapes[letter];
    if (plain !== undefined) {
      add(plain);
      at += 2;
      continue;
    }
    const isOctal = letter >= '0' && letter <= '3';
    const [count, base] = isOctal ? [3, 8] : (numbered[letter] ?? [0, 0]);
    const start = isOctal ? at + 1 : at + 2;
    const digits = text.slice(start, start + count);
    const code = Number.parseInt(digits, base);
    const isWhole =
      count > 0 && digits.length === count && code.toString(base).padStart(count, '0') === digits.toLowerCase();
    const isCharacter = code <= 0x10_ffff && !(code >= 0xd800 && code <= 0xdfff);
    if (!isWhole || !isCharacter || (form.isBytes && count > 3))
      throw form.error(at, `invalid escape sequence '\\${letter}${digits}'`);
    // In bytes, \x and octal digits name a byte; in strings, a character.
    if (form.isBytes) bytes.push(code);
    else value += String.fromCodePoint(code);
    at = start + count;
  }
  return { value: form.isBytes ? Uint8Array.from(bytes) : value, end: at + quote.length };
}
