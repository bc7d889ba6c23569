import { Uint } from '../value/cel-value.ts';
import type { Expression, ListItem, MapEntry, ObjectField } from './expression.ts';
import type { ExpressionError } from './expression-error.ts';
import { foldFrom } from './macro.ts';
import { type Token, TokenReader } from './token-reader.ts';

/** Longer expressions are rejected before parsing. */
const expressionLengthMax = 100_000;
/** How deep parentheses, lists and chains of operators may be nested. */
const expressionDepthMax = 250;

/** Reserved words. They may follow a dot, but cannot be variable names. */
const reserved: ReadonlySet<string> = new Set(
  'as break const continue else for function if import let loop package namespace return var void while'.split(' '),
);

/** The binary operators, from lowest to highest precedence. */
const levels: readonly ReadonlySet<string>[] = [
  new Set(['||']),
  new Set(['&&']),
  new Set(['<', '<=', '>', '>=', '==', '!=', 'in']),
  new Set(['+', '-']),
  new Set(['*', '/', '%']),
];

const intMin = -(2n ** 63n);
const intMax = 2n ** 63n - 1n;

/** Throws an `ExpressionError` with the position of the error. */
export function parseExpression(text: string): Expression {
  return new ExpressionParser(text).whole();
}

class ExpressionParser {
  readonly #tokens: TokenReader;
  #now: Token;
  #depth = 0;

  constructor(text: string) {
    this.#tokens = new TokenReader(text);
    if (text.length > expressionLengthMax)
      throw this.#tokens.error(0, `expression is ${text.length} characters long, the limit is ${expressionLengthMax}`);
    this.#now = this.#tokens.next();
  }

  whole(): Expression {
    const expression = this.#expression();
    if (this.#now.kind !== 'end') throw this.#unexpected('end of expression');
    return expression;
  }

  #expression(): Expression {
    return this.#deeper(() => {
      const condition = this.#binary(0);
      const { at } = this.#now;
      if (!this.#take('?')) return condition;
      const yes = this.#binary(0);
      this.#expect(':');
      return { kind: 'call', at, name: '_?_:_', parts: [condition, yes, this.#expression()] };
    });
  }

  /** `left + right - other` is `(left + right) - other`. */
  #binary(level: number): Expression {
    const signs = levels[level];
    if (signs === undefined) return this.#unary();
    let left = this.#binary(level + 1);
    let length = 0;
    while (this.#now.kind === 'sign' && signs.has(this.#now.text)) {
      const { at, text } = this.#now;
      this.#advance();
      length += 1;
      if (length > expressionDepthMax) throw this.#tooDeep(at);
      const name = text === 'in' ? '@in' : `_${text}_`;
      left = { kind: 'call', at, name, parts: [left, this.#binary(level + 1)] };
    }
    return left;
  }

  #unary(): Expression {
    const { at } = this.#now;
    const sign = this.#now.kind === 'sign' ? this.#now.text : '';
    if (sign !== '!' && sign !== '-') return this.#member(this.#primary());
    let count = 0;
    while (this.#take(sign)) count += 1;
    const isOdd = count % 2 === 1;
    if (sign === '-' && isOdd && this.#now.kind === 'literal') {
      const { value } = this.#now;
      if (typeof value === 'number' || typeof value === 'bigint') {
        this.#advance();
        const negative = -value;
        if (typeof negative === 'bigint' && negative < intMin) throw this.#error(at, 'invalid int literal');
        return this.#member({ kind: 'literal', at, value: negative });
      }
    }
    const operand = this.#member(this.#primary());
    return isOdd ? { kind: 'call', at, name: `${sign}_`, parts: [operand] } : operand;
  }

  /** Fields, calls and indexes that follow. */
  #member(first: Expression): Expression {
    let operand = first;
    for (let length = 0; ; length += 1) {
      const { at } = this.#now;
      if (length > expressionDepthMax) throw this.#tooDeep(at);
      if (this.#take('.')) {
        const optional = this.#take('?');
        const { at: nameAt } = this.#now;
        const field = this.#name('a field');
        const opening = this.#now.at;
        if (!optional && this.#take('(')) {
          const parts = this.#list(')', () => this.#expression());
          operand = foldFrom(operand, field, parts, opening, (place, detail) => this.#error(place, detail));
        } else operand = { kind: 'select', at: optional ? at : nameAt - 1, operand, field, optional };
      } else if (this.#take('[')) {
        const name = this.#take('?') ? '_[?_]' : '_[_]';
        const index = this.#expression();
        this.#expect(']');
        operand = { kind: 'call', at, name, parts: [operand, index] };
      } else if (this.#now.kind === 'sign' && this.#now.text === '{' && qualifiedName(operand) !== undefined) {
        this.#advance();
        const name = qualifiedName(operand) ?? '';
        operand = { kind: 'object', at, name, fields: this.#list('}', () => this.#objectField()) };
      } else return operand;
    }
  }

  #primary(): Expression {
    const token = this.#now;
    const { at } = token;
    if (token.kind === 'literal') {
      this.#advance();
      const { value } = token;
      if (typeof value === 'bigint' && value > intMax) throw this.#error(at, 'invalid int literal');
      return { kind: 'literal', at, value };
    }
    if (this.#take('(')) {
      const inner = this.#expression();
      this.#expect(')');
      return inner;
    }
    if (this.#take('[')) return { kind: 'list', at, items: this.#list(']', () => this.#listItem()) };
    if (this.#take('{')) return { kind: 'map', at, entries: this.#list('}', () => this.#mapEntry()) };
    this.#take('.');
    const name = this.#name('an expression');
    const opening = this.#now.at;
    if (this.#take('(')) return this.#globalCall(name, opening);
    if (reserved.has(name)) throw this.#error(at, `reserved identifier: ${name}`);
    return { kind: 'name', at, name };
  }

  #globalCall(name: string, at: number): Expression {
    const parts = this.#list(')', () => this.#expression());
    if (name !== 'has') return { kind: 'call', at, name, parts };
    const [field, ...more] = parts;
    if (field?.kind !== 'select' || field.optional || more.length > 0)
      throw this.#error(at, 'invalid argument to has() macro');
    return { kind: 'has', at, operand: field.operand, field: field.field };
  }

  #listItem(): ListItem {
    return { optional: this.#take('?'), value: this.#expression() };
  }

  #mapEntry(): MapEntry {
    const optional = this.#take('?');
    const key = this.#expression();
    this.#expect(':');
    return { optional, key, value: this.#expression() };
  }

  #objectField(): ObjectField {
    const optional = this.#take('?');
    const { at } = this.#now;
    const name = this.#name('a field');
    this.#expect(':');
    return { optional, at, name, value: this.#expression() };
  }

  /** Parses items up to the closing token. A trailing comma is allowed. */
  #list<T>(closing: string, item: () => T): readonly T[] {
    const items: T[] = [];
    while (!this.#take(closing)) {
      items.push(item());
      if (!this.#take(',')) {
        this.#expect(closing);
        return items;
      }
      if (closing === ')' && this.#now.kind === 'sign' && this.#now.text === ')')
        throw this.#unexpected('an expression');
    }
    return items;
  }

  #name(wanted: string): string {
    if (this.#now.kind !== 'name') throw this.#unexpected(wanted);
    const { text } = this.#now;
    this.#advance();
    return text;
  }

  #take(sign: string): boolean {
    if (this.#now.kind !== 'sign' || this.#now.text !== sign) return false;
    this.#advance();
    return true;
  }

  #expect(sign: string): void {
    if (!this.#take(sign)) throw this.#unexpected(`'${sign}'`);
  }

  #advance(): void {
    this.#now = this.#tokens.next();
  }

  #deeper<T>(read: () => T): T {
    this.#depth += 1;
    if (this.#depth > expressionDepthMax) throw this.#tooDeep(this.#now.at);
    const result = read();
    this.#depth -= 1;
    return result;
  }

  #tooDeep(at: number): ExpressionError {
    return this.#error(at, `expression is nested more than ${expressionDepthMax} levels deep`);
  }

  #unexpected(wanted: string): ExpressionError {
    const found = this.#now.kind === 'literal' ? literalText(this.#now.value) : this.#now.text;
    return this.#error(this.#now.at, `Syntax error: unexpected '${found}', expecting ${wanted}`);
  }

  #error(at: number, detail: string): ExpressionError {
    return this.#tokens.error(at, detail);
  }
}

/** `a.b.c`, when the expression is nothing but names. */
export function qualifiedName(expression: Expression): string | undefined {
  if (expression.kind === 'name') return expression.name;
  if (expression.kind !== 'select' || expression.optional) return undefined;
  const prefix = qualifiedName(expression.operand);
  return prefix === undefined ? undefined : `${prefix}.${expression.field}`;
}

function literalText(value: unknown): string {
  return value instanceof Uint ? `${value.value}u` : String(value);
}
