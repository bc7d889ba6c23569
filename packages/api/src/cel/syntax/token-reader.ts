import { Uint } from '../value/cel-value.ts';
import type { Literal } from './expression.ts';
import { ExpressionError } from './expression-error.ts';
import { readQuoted } from './quoted-text.ts';

export type Token =
  | { readonly kind: 'literal'; readonly at: number; readonly value: Literal }
  | { readonly kind: 'name'; readonly at: number; readonly text: string }
  | { readonly kind: 'sign'; readonly at: number; readonly text: string }
  | { readonly kind: 'end'; readonly at: number; readonly text: 'end of expression' };

const space = /(?:[\t\n\f\r ]+|\/\/[^\n]*)*/y;
const word = /[_a-zA-Z][_a-zA-Z0-9]*/y;
const number = /0x([0-9a-fA-F]+)(u?)|([0-9]+)(u)|([0-9]*\.[0-9]+(?:[eE][+-]?[0-9]+)?|[0-9]+[eE][+-]?[0-9]+)|([0-9]+)/iy;
const quoted = /([rR][bB]|[bB][rR]|[rRbB])?("""|'''|"|')/y;
const sign = /==|!=|<=|>=|&&|\|\||[-+*/%<>!?:.,()[\]{}]/y;

const uintMax = 2n ** 64n - 1n;

/** The lexer: returns the tokens of an expression one at a time. */
export class TokenReader {
  readonly text: string;
  #at = 0;

  constructor(text: string) {
    this.text = text;
  }

  next(): Token {
    this.#match(space);
    const at = this.#at;
    if (at >= this.text.length) return { kind: 'end', at, text: 'end of expression' };
    const opening = this.#match(quoted);
    if (opening !== undefined) return { kind: 'literal', at, value: this.#quoted(at, opening) };
    const name = this.#match(word)?.[0];
    if (name === 'true' || name === 'false') return { kind: 'literal', at, value: name === 'true' };
    if (name === 'null') return { kind: 'literal', at, value: null };
    if (name === 'in') return { kind: 'sign', at, text: 'in' };
    if (name !== undefined) return { kind: 'name', at, text: name };
    const digits = this.#match(number);
    if (digits !== undefined) return { kind: 'literal', at, value: this.#number(at, digits) };
    const found = this.#match(sign);
    if (found !== undefined) return { kind: 'sign', at, text: found[0] };
    throw this.error(at, `Syntax error: token recognition error at: '${[...this.text.slice(at, at + 2)][0]}'`);
  }

  error(at: number, detail: string): ExpressionError {
    return new ExpressionError(this.text, at, detail);
  }

  #match(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.text);
    if (found === null) return undefined;
    this.#at = pattern.lastIndex;
    return found;
  }

  #quoted(at: number, [, prefix = '', quote = '']: RegExpExecArray): string | Uint8Array {
    const letters = prefix.toLowerCase();
    const { value, end } = readQuoted(this.text, this.#at, quote, {
      isRaw: letters.includes('r'),
      isBytes: letters.includes('b'),
      error: (place, detail) => this.error(place, `Syntax error: ${detail}`),
      start: at,
    });
    this.#at = end;
    return value;
  }

  #number(at: number, digits: RegExpExecArray): bigint | number | Uint {
    const [, hex, hexIsUint = '', uint, , double, int = ''] = digits;
    if (double !== undefined) return Number(double);
    const value = hex === undefined ? BigInt(uint ?? int) : BigInt(`0x${hex}`);
    if (uint !== undefined || hexIsUint !== '') {
      if (value > uintMax) throw this.error(at, 'invalid uint literal');
      return new Uint(value);
    }
    return value;
  }
}
