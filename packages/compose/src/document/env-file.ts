import { interpolate, type Variables } from './interpolation.ts';

/** The variables of a file, in order. A name without a value is undefined, and takes its value from the environment. */
export type EnvFile = ReadonlyMap<string, string | undefined>;

/** A syntax error in an env file. `line` starts at 1. */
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
 * Parses `NAME=value` lines as Compose does: quotes, multi-line values, comments, and interpolation outside single
 * quotes. `variables` take precedence over those of the file.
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
    const [, name, sign, gap] = take(assignment) ?? fail(`expected NAME=value, got ${excerpt(source, position)}`);
    if (name === undefined) continue;
    if (sign === undefined) values.set(name, undefined);
    else if (source.charAt(position) === "'") {
      const [, value = ''] = take(singleQuoted) ?? fail(`unterminated quote in the value of ${name}`);
      values.set(name, value.replaceAll("\\'", "'"));
    } else if (source.charAt(position) === '"') {
      const [, value = ''] = take(doubleQuoted) ?? fail(`unterminated quote in the value of ${name}`);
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

/** The format `raw`: everything after the first equals sign is the value, including quotes and dollar signs. */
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
