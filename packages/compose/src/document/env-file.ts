import { interpolate, type Variables } from './interpolation.ts';

/** Variables of a file in its order; undefined for a name that stands alone and takes its value from outside. */
export type EnvFile = ReadonlyMap<string, string | undefined>;

/** A line of an env file that says nothing; `line` counts from 1. */
export class EnvFileError extends Error {
  readonly line: number;

  constructor(message: string, line: number) {
    super(message);
    this.line = line;
  }
}

const emptyLine = /[^\S\n]*(?:#[^\n]*)?(?:\n|$)/y;
const assignment = /[^\S\n]*(?:export[ \t]+)?([\p{L}\p{N}_.[\]-]+)[^\S\n]*(?:([=:])([^\S\n]*)|(?=[\n#]|$))/uy;
const singleQuoted = /'((?:\\[\s\S]|[^'\\])*)'/y;
const doubleQuoted = /"((?:\\[\s\S]|[^"\\])*)"/y;
const unquoted = /[^\n]*/y;
/** Another variable may follow a quoted value on the same line. */
const nextAssignment = /^[^\S\n]+[\w.-]+=/;

/**
 * Reads a file of `NAME=value` lines as Compose does: quotes, values over several lines, comments, and variables in all that is not in single
 * quotes. `variables` come before those of the file itself.
 */
export function parseEnvFile(text: string, variables: Variables, unset: (name: string) => void): EnvFile {
  const source = text.replace(/^\ufeff/, '').replaceAll(/\r\n?/g, '\n');
  const values = new Map<string, string | undefined>();
  const known: Variables = { get: (name) => variables.get(name) ?? values.get(name) };
  let position = 0;
  const take = (form: RegExp): RegExpExecArray | null => {
    form.lastIndex = position;
    const found = form.exec(source);
    position += found?.[0].length ?? 0;
    return found;
  };
  const fail = (message: string): never => {
    throw new EnvFileError(message, source.slice(0, position).split('\n').length);
  };
  while (position < source.length) {
    if (take(emptyLine) !== null) continue;
    const [, name, sign, gap] = take(assignment) ?? fail(`wanted NAME=value, got ${excerpt(source, position)}`);
    if (name === undefined) continue;
    if (sign === undefined) values.set(name, undefined);
    else if (source.charAt(position) === "'") {
      const [, value = ''] = take(singleQuoted) ?? fail(`the quote before the value of ${name} is never closed`);
      values.set(name, value.replaceAll("\\'", "'"));
    } else if (source.charAt(position) === '"') {
      const [, value = ''] = take(doubleQuoted) ?? fail(`the quote before the value of ${name} is never closed`);
      values.set(name, interpolate(unescaped(value), known, unset));
    } else {
      const [value = ''] = take(unquoted) ?? [];
      values.set(name, interpolate(withoutComment(value, gap !== ''), known, unset));
    }
    if (take(emptyLine) === null && !nextAssignment.test(source.slice(position)))
      fail(`unexpected ${excerpt(source, position)} after the value of ${name}`);
  }
  return values;
}

/**
 * A comment starts at a `#` that follows a space, so `COLOR=#f00` has none. Compose takes the comment of `NAME= # comment` for the value; here that
 * value is empty.
 */
function withoutComment(value: string, followsSpace: boolean): string {
  if (followsSpace && /^#(?:\s|$)/.test(value)) return '';
  return value.replace(/ #.*$/s, '').trim();
}

/** The format `raw`: everything behind the first equals sign is the value, quotes and dollar signs too. */
export function parseRawEnvFile(text: string): EnvFile {
  const lines = text
    .replace(/^\ufeff/, '')
    .split(/\r\n?|\n/)
    .filter((line) => line.trim() !== '' && !line.trimStart().startsWith('#'));
  return new Map(
    lines.map((line): [string, string | undefined] => {
      const sign = line.indexOf('=');
      return sign < 0 ? [line.trim(), undefined] : [line.slice(0, sign).trim(), line.slice(sign + 1)];
    }),
  );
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

function excerpt(text: string, position: number): string {
  const [line = ''] = text.slice(position).split('\n');
  return JSON.stringify(line.slice(0, 40));
}
