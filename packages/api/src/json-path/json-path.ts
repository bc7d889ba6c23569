import { int64Of } from '../schema/int64.ts';

/** One step of a path, which selects values from the current ones. */
export type PathStep =
  | { readonly kind: 'fields'; readonly names: readonly string[] }
  | { readonly kind: 'every' }
  /** Recursive descent: the value and all its descendants. */
  | { readonly kind: 'all-below' }
  | { readonly kind: 'slice'; readonly from?: number; readonly to?: number; readonly by: number }
  | { readonly kind: 'items'; readonly indexes: readonly number[] }
  | { readonly kind: 'filter'; readonly left: Operand; readonly operator: Operator; readonly right: Operand };

export type Operator = 'exists' | '==' | '!=' | '<' | '<=' | '>' | '>=';
export type Operand = { readonly constant: string | number | bigint | boolean } | { readonly path: JsonPath };
export type JsonPath = readonly PathStep[];

/** A syntax or evaluation error in a path. */
export class JsonPathError extends Error {
  constructor(message: string) {
    super(message);
    this.name = 'JsonPathError';
  }
}

/** The maximum length of a path. */
const lengthMax = 16_384;

/** Parses a single path such as `.spec.replicas`, as in the columns and selectable fields of custom resources. */
export function parseJsonPath(path: string): JsonPath {
  if (path.length > lengthMax) throw new JsonPathError(`a path may have at most ${lengthMax} characters`);
  const reader = new PathReader(path.replace(/^\{(.*)\}$/s, '$1'));
  const steps = reader.path('end');
  if (steps.length === 0) throw new JsonPathError(`${JSON.stringify(path)} names no field`);
  return steps;
}

class PathReader {
  readonly #text: string;
  #at = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** Reads to the end of the text, or to the first character that cannot continue the path. */
  path(until: 'end' | 'operator'): JsonPath {
    const steps: PathStep[] = [];
    this.#skip(/\s*[$@]?/y);
    while (this.#at < this.#text.length) {
      if (this.#skip(/\.\./y)) steps.push({ kind: 'all-below' }, ...this.#afterRecursion());
      else if (this.#skip(/\.\*/y)) steps.push({ kind: 'every' });
      else if (this.#skip(/\.(?=\[|\s*$)/y)) continue;
      else if (this.#skip(/\./y)) steps.push({ kind: 'fields', names: [this.#name()] });
      else if (this.#skip(/\[/y)) steps.push(this.#subscript());
      else if (until === 'operator' || this.#skip(/\s+$/y)) break;
      else if (steps.length === 0) steps.push({ kind: 'fields', names: [this.#name()] });
      else throw this.#unexpected();
    }
    return steps;
  }

  #afterRecursion(): readonly PathStep[] {
    return /[[*]/.test(this.#text[this.#at] ?? '[') ? [] : [{ kind: 'fields', names: [this.#name()] }];
  }

  #name(): string {
    const found = this.#take(/(?:\\[\s\S]|[^\s.[\]\\=<>!(),'"])+/y);
    if (found === undefined) throw this.#unexpected();
    return found.replaceAll(/\\([\s\S])/g, '$1');
  }

  #subscript(): PathStep {
    if (this.#skip(/\s*\?\(/y)) return this.#filter();
    const inside = this.#take(/(?:'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"|[^\]'"])*/y) ?? '';
    if (!this.#skip(/\]/y)) throw this.#unexpected();
    const text = inside.trim();
    if (text === '*') return { kind: 'every' };
    // As in Kubernetes, `[]` selects the first item. The columns of some definitions rely on it.
    if (text === '') return { kind: 'items', indexes: [0] };
    const names = [...text.matchAll(/\s*(['"])((?:\\.|(?!\1)[^\\])*)\1\s*(?:,|$)/gy)];
    if (names.length > 0 && names.reduce((sum, [all]) => sum + all.length, 0) === text.length)
      return { kind: 'fields', names: names.map(([, , name = '']) => name.replaceAll(/\\([\s\S])/g, '$1')) };
    const slice = /^(-?\d+)?\s*:\s*(-?\d+)?(?:\s*:\s*(\d+)?)?$/.exec(text);
    if (slice !== null) {
      const [, from, to, by] = slice;
      return {
        kind: 'slice',
        ...(from === undefined ? {} : { from: Number(from) }),
        ...(to === undefined ? {} : { to: Number(to) }),
        by: Math.max(1, Number(by ?? 1)),
      };
    }
    const indexes = text.split(',').map((index) => index.trim());
    if (!indexes.every((index) => /^-?\d+$/.test(index)))
      throw new JsonPathError(`[${text}] is neither an index, a slice, a name in quotes nor a filter`);
    return { kind: 'items', indexes: indexes.map(Number) };
  }

  #filter(): PathStep {
    const left = this.#operand();
    const operator = (this.#take(/\s*(?:==|!=|<=|>=|<|>)\s*/y)?.trim() ?? 'exists') as Operator;
    const right = operator === 'exists' ? { constant: true } : this.#operand();
    if (!this.#skip(/\s*\)\s*\]/y)) throw this.#unexpected();
    return { kind: 'filter', left, operator, right };
  }

  #operand(): Operand {
    this.#skip(/\s+/y);
    const quoted = this.#take(/'(?:\\.|[^'\\])*'|"(?:\\.|[^"\\])*"/y);
    if (quoted !== undefined) return { constant: unquoted(quoted.slice(1, -1)) };
    const number = this.#take(/[-+]?\d+(?:\.\d+)?/y);
    if (number !== undefined) return { constant: /^-?\d+$/.test(number) ? int64Of(BigInt(number)) : Number(number) };
    const truth = this.#take(/(?:true|false)\b/y);
    if (truth !== undefined) return { constant: truth === 'true' };
    const path = this.path('operator');
    return { path };
  }

  #take(pattern: RegExp): string | undefined {
    pattern.lastIndex = this.#at;
    const found = pattern.exec(this.#text)?.[0];
    if (found === undefined || found === '') return undefined;
    this.#at += found.length;
    return found;
  }

  #skip(pattern: RegExp): boolean {
    return this.#take(pattern) !== undefined;
  }

  #unexpected(): JsonPathError {
    const rest = this.#text.slice(this.#at, this.#at + 20);
    const found = rest === '' ? 'end of input' : JSON.stringify(rest);
    return new JsonPathError(`syntax error in the path ${JSON.stringify(this.#text)} at ${this.#at}: ${found}`);
  }
}

const escapes: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r' };

function unquoted(text: string): string {
  return text.replaceAll(/\\([\s\S])/g, (_all, character: string) => escapes[character] ?? character);
}
