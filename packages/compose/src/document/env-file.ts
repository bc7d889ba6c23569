import { sizeFault } from './process-limits.ts';

/** In a `raw` file, everything after the first equals sign is the value, including quotes and dollar signs. */
export type EnvFormat = 'default' | 'raw';

/** One `NAME=value` of a file. Positions count the characters of the text as it was given. */
export interface EnvEntry {
  readonly name: string;
  /** Without quotes and escapes. Undefined for a name alone, which takes its value from the environment. */
  readonly value: string | undefined;
  /** Whether `value` still has to be interpolated. */
  readonly isTemplate: boolean;
  /** It starts at 1. */
  readonly line: number;
  readonly start: number;
  /** Equal to `end` if nothing is written. */
  readonly valueStart: number;
  /** A comment is not part of the entry. */
  readonly end: number;
}

/** A syntax error in an env file. `line` starts at 1. */
export class EnvFileError extends Error {
  readonly line: number;
  /** The message without text of the file, which may be a part of a password. */
  readonly discreetMessage: string;

  constructor(
    message: string,
    line: number,
    discreetMessage = 'expected NAME=value, with closed quotes and nothing after them',
  ) {
    super(message);
    this.line = line;
    this.discreetMessage = discreetMessage;
  }
}

const emptyLine = /[^\S\r\n]*(?:#[^\r\n]*)?(?:\r\n?|\n|$)/y;
const indentation = /[^\S\r\n]*/y;
const assignment =
  /(?:export[ \t]+)?([\p{L}\p{N}_.[\]-]+)(?:[^\S\r\n]*([=:])([^\S\r\n]*)|(?=[^\S\r\n]*(?:[\r\n#]|$)))/uy;
const restOfLine = /[^\r\n]*/y;
/** Another variable may follow a quoted value on the same line. */
const nextAssignment = /(?=[^\S\r\n]+[\w.-]+=)/y;
const lineEnds = /\r\n?|\n/g;

/** Parses `NAME=value` lines as Compose does: quotes, multi-line values and comments. Throws an `EnvFileError`. */
export function envEntries(text: string, format: EnvFormat = 'default'): readonly EnvEntry[] {
  const scanner = new Scanner(text);
  const entries: EnvEntry[] = [];
  while (scanner.position < text.length) {
    if (scanner.take(emptyLine) !== null) continue;
    scanner.take(indentation);
    entries.push(format === 'raw' ? rawEntry(scanner) : defaultEntry(scanner));
  }
  return entries;
}

function rawEntry(scanner: Scanner): EnvEntry {
  const { line, position: start } = scanner;
  const [text = ''] = scanner.take(restOfLine) ?? [];
  const [sign, end] = [text.indexOf('='), scanner.position];
  const common = { isTemplate: false, line, start, end };
  return sign < 0
    ? { ...common, name: text.trim(), value: undefined, valueStart: end }
    : { ...common, name: text.slice(0, sign).trim(), value: text.slice(sign + 1), valueStart: start + sign + 1 };
}

function defaultEntry(scanner: Scanner): EnvEntry {
  const { line, position: start, text } = scanner;
  const [, name = '', sign, gap = ''] =
    scanner.take(assignment) ?? scanner.fail(`expected NAME=value, got ${scanner.excerpt}`);
  const valueStart = scanner.position;
  const entry = { name, isTemplate: false, line, start, valueStart, end: valueStart };
  if (sign === undefined) return { ...entry, value: undefined };
  const quote = text.charAt(valueStart);
  if (quote !== '"' && quote !== "'") {
    const written = withoutComment(scanner.take(restOfLine)?.[0] ?? '', gap !== '');
    checkSize(name, written, line);
    if (written === '')
      return { ...entry, value: '', valueStart: valueStart - gap.length, end: valueStart - gap.length };
    return { ...entry, value: written, isTemplate: written.includes('$'), end: valueStart + written.length };
  }
  const written = scanner.quoted(quote) ?? scanner.fail(`unterminated quote in the value of ${name}`);
  checkSize(name, written, line);
  const end = scanner.position;
  if (scanner.take(emptyLine) === null && scanner.take(nextAssignment) === null)
    scanner.fail(`unexpected ${scanner.excerpt} after the value of ${name}`);
  const inner = written.replaceAll(lineEnds, '\n');
  if (quote === "'") return { ...entry, value: inner.replaceAll("\\'", "'"), end };
  const value = unescaped(inner);
  return { ...entry, value, isTemplate: value.includes('$'), end };
}

/** No process, secret or config can hold what is written in more characters, so it is not read. */
const writtenLengthMax = 2 * 2 ** 20;

function checkSize(name: string, written: string, line: number): void {
  const fault = written.length > writtenLengthMax ? sizeFault(name, written) : undefined;
  if (fault !== undefined) throw new EnvFileError(fault, line, fault);
}

/**
 * A comment starts at a `#` that follows a space, so `COLOR=#f00` has none. Compose takes the comment of `NAME= # comment` for the value; here that
 * value is empty.
 */
function withoutComment(value: string, followsSpace: boolean): string {
  if (followsSpace && /^#(?:\s|$)/.test(value)) return '';
  return value.replace(/ #.*$/s, '').trimEnd();
}

class Scanner {
  readonly text: string;
  position = 0;
  #counted = { position: 0, line: 1 };

  constructor(text: string) {
    this.text = text;
  }

  get line(): number {
    const { line, position } = this.#counted;
    const added = this.text.slice(position, this.position).match(lineEnds)?.length ?? 0;
    this.#counted = { position: this.position, line: line + added };
    return line + added;
  }

  get excerpt(): string {
    const [line = ''] = this.text.slice(this.position, this.position + 40).split(lineEnds);
    return JSON.stringify(line);
  }

  take(form: RegExp): RegExpExecArray | null {
    form.lastIndex = this.position;
    const found = form.exec(this.text);
    this.position += found?.[0].length ?? 0;
    return found;
  }

  /** The text between the quotes. A regular expression would overflow the stack for a large value. */
  quoted(quote: string): string | undefined {
    const { position, text } = this;
    for (let at = position + 1; at < text.length; at += text[at] === '\\' ? 2 : 1)
      if (text[at] === quote) {
        this.position = at + 1;
        return text.slice(position + 1, at);
      }
    return undefined;
  }

  fail(message: string): never {
    throw new EnvFileError(message, this.line);
  }
}

const escapes: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  $: '$$',
  '"': '"',
  '\\': '\\',
};

function unescaped(value: string): string {
  return value.replaceAll(/\\(?:0([0-3][0-7]{2})|([\s\S]))/g, (whole, octal: string | undefined, character: string) =>
    octal === undefined ? (escapes[character] ?? whole) : String.fromCharCode(Number.parseInt(octal, 8)),
  );
}
