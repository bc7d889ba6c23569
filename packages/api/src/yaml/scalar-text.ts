import { isBlank, isBlankOrEnd, isLineEnd, type TextCursor } from './text-cursor.ts';

/** The context of a plain scalar. */
export interface PlainContext {
  /** The column of the enclosing block. Continuation lines are indented further. */
  readonly indent: number;
  /** Inside a flow collection, where more characters terminate a scalar. */
  readonly inFlow: boolean;
}

const flowEnds = new Set([...',[]{}'].map((character) => character.charCodeAt(0)));
const colon = 0x3a;
const hash = 0x23;

/** Reads an unquoted scalar. Its lines are joined by spaces, and an empty line becomes a line break. */
export function readPlainText(cursor: TextCursor, { indent, inFlow }: PlainContext): string {
  let text = '';
  for (;;) {
    const start = cursor.position;
    let end = start;
    for (let code = cursor.code(); !isLineEnd(code); code = cursor.code()) {
      if (code === colon && isBlankOrEnd(cursor.code(1))) break;
      if (inFlow && flowEnds.has(code)) break;
      if (code === hash && end < cursor.position) break;
      cursor.position++;
      if (!isBlank(code)) end = cursor.position;
    }
    text += cursor.text.slice(start, end);
    const { lineStart } = cursor;
    const isCut = !isLineEnd(cursor.code());
    cursor.position = end;
    if (isCut) return text;
    const fold = foldLines(cursor);
    const goesOn =
      fold !== '' && !cursor.isAtDocumentEnd() && cursor.code() !== hash && (inFlow || cursor.column > indent);
    if (!goesOn || (inFlow && isFlowToken(cursor))) {
      cursor.position = end;
      cursor.lineStart = lineStart;
      return text;
    }
    text += fold;
  }
}

function isFlowToken(cursor: TextCursor): boolean {
  return flowEnds.has(cursor.code()) || cursor.isAtIndicator(':');
}

/** Skips line breaks and the blanks around them, and returns their folded form. */
function foldLines(cursor: TextCursor): string {
  let count = 0;
  cursor.skipBlanks();
  while (isLineEnd(cursor.code()) && cursor.position < cursor.text.length) {
    cursor.newLine();
    cursor.skipBlanks();
    count++;
  }
  return foldedBreaks(count);
}

/** A single line break folds to a space. Of several, the first is dropped. */
function foldedBreaks(count: number): string {
  return count === 1 ? ' ' : '\n'.repeat(Math.max(0, count - 1));
}

/** `'it''s'`; the cursor is at the first quote. */
export function readSingleQuoted(cursor: TextCursor): string {
  return readQuoted(cursor, "'", () => {
    if (cursor.text[cursor.position + 1] !== "'") return undefined;
    cursor.position += 2;
    return "'";
  });
}

/** `"a\tb"`; the cursor is at the first quote. */
export function readDoubleQuoted(cursor: TextCursor): string {
  return readQuoted(cursor, '"', () => (cursor.text[cursor.position] === '\\' ? readEscape(cursor) : undefined));
}

/** `special` reads an escape sequence, and returns undefined at the closing quote. */
function readQuoted(cursor: TextCursor, quote: '"' | "'", special: () => string | undefined): string {
  const open = cursor.position++;
  let text = '';
  for (;;) {
    const start = cursor.position;
    for (let code = cursor.code(); !isLineEnd(code); code = cursor.code()) {
      if (cursor.text[cursor.position] === quote || (quote === '"' && cursor.text[cursor.position] === '\\')) break;
      cursor.position++;
    }
    const run = cursor.text.slice(start, cursor.position);
    if (cursor.position >= cursor.text.length) cursor.fail(`the closing ${quote} is missing`, open);
    if (isLineEnd(cursor.code())) {
      text += run.replace(/[ \t]+$/, '') + foldLines(cursor);
      if (cursor.isAtMarker('---') || cursor.isAtMarker('...')) cursor.fail(`the closing ${quote} is missing`, open);
      continue;
    }
    const more = special();
    text += run;
    if (more === undefined) {
      cursor.position++;
      return text;
    }
    text += more;
  }
}

const escapes: Readonly<Record<string, string>> = {
  '0': '\0',
  a: '\x07',
  b: '\b',
  t: '\t',
  '\t': '\t',
  n: '\n',
  v: '\v',
  f: '\f',
  r: '\r',
  e: '\x1b',
  ' ': ' ',
  '"': '"',
  "'": "'",
  '/': '/',
  '\\': '\\',
  N: '\u0085',
  _: '\u00a0',
  L: '\u2028',
  P: '\u2029',
};

const escapeDigits: Readonly<Record<string, number>> = { x: 2, u: 4, U: 8 };

function readEscape(cursor: TextCursor): string {
  const start = cursor.position++;
  if (isLineEnd(cursor.code())) {
    // The line's end and the blanks of the next line are left out; empty lines stay.
    cursor.newLine();
    cursor.skipBlanks();
    let emptyLines = '';
    for (; isLineEnd(cursor.code()) && cursor.position < cursor.text.length; emptyLines += '\n') {
      cursor.newLine();
      cursor.skipBlanks();
    }
    return emptyLines;
  }
  const letter = cursor.text[cursor.position++] ?? '';
  const digits = escapeDigits[letter];
  if (digits === undefined)
    return escapes[letter] ?? cursor.fail(`\\${letter} is not a valid YAML escape sequence`, start);
  const hex = cursor.text.slice(cursor.position, cursor.position + digits);
  const code = /^[0-9a-fA-F]+$/.test(hex) && hex.length === digits ? Number.parseInt(hex, 16) : Number.NaN;
  if (!(code <= 0x10ffff)) cursor.fail(`\\${letter} needs ${digits} hexadecimal digits of a character`, start);
  cursor.position += digits;
  return digits === 4 ? String.fromCharCode(code) : String.fromCodePoint(code);
}

/** The header of a block scalar, after `|` or `>`. */
interface BlockHeader {
  readonly folded: boolean;
  readonly chomping: '' | '-' | '+';
  /** The explicit indentation, relative to the enclosing block. */
  readonly deeper: number | undefined;
}

/** Reads a block scalar. The cursor is at `|` or `>`, and `indent` is the column of the enclosing block. */
export function readBlockText(cursor: TextCursor, indent: number): string {
  const header = readHeader(cursor);
  const explicitColumn = header.deeper === undefined ? undefined : Math.max(indent, 0) + header.deeper;
  let text = '';
  /** The line breaks since the last non-empty line. */
  let breaks = 0;
  let column = explicitColumn;
  let wasIndented = false;
  while (cursor.position < cursor.text.length) {
    skipIndentation(cursor, column);
    if (isLineEnd(cursor.code())) {
      if (cursor.position >= cursor.text.length && cursor.column === 0) break;
      breaks++;
      if (cursor.position >= cursor.text.length) break;
      cursor.newLine();
      continue;
    }
    column ??= Math.max(cursor.column, indent + 1, 1);
    if (cursor.column < column || (column === 0 && cursor.isAtDocumentEnd())) break;
    const isIndented = isBlank(cursor.code());
    const joins = header.folded && text !== '' && !wasIndented && !isIndented;
    text += joins ? foldedBreaks(breaks) : '\n'.repeat(breaks);
    wasIndented = isIndented;
    const start = cursor.position;
    cursor.skipToLineEnd();
    text += cursor.text.slice(start, cursor.position);
    // The last line of a file counts as a whole one.
    breaks = 1;
    if (cursor.position < cursor.text.length) cursor.newLine();
  }
  // The next node is on this line, so return to its indentation.
  if (cursor.position < cursor.text.length) cursor.position = cursor.lineStart;
  if (header.chomping === '+') return text + '\n'.repeat(breaks);
  return header.chomping === '-' || text === '' || breaks === 0 ? text : `${text}\n`;
}

/** Goes to the column of the text, or over all spaces while that is not known. */
function skipIndentation(cursor: TextCursor, column: number | undefined): void {
  while (cursor.text[cursor.position] === ' ' && (column === undefined || cursor.column < column)) cursor.position++;
}

function readHeader(cursor: TextCursor): BlockHeader {
  const folded = cursor.text[cursor.position] === '>';
  const start = cursor.position++;
  while (!isBlankOrEnd(cursor.code())) cursor.position++;
  const marks = cursor.text.slice(start + 1, cursor.position);
  const [, before = '', digit, after = ''] = /^([-+]?)([1-9]?)([-+]?)$/.exec(marks) ?? cursor.fail(badHeader, start);
  if (before !== '' && after !== '') cursor.fail(badHeader, start);
  cursor.skipBlanks();
  if (cursor.code() === hash) cursor.skipToLineEnd();
  if (!isLineEnd(cursor.code())) cursor.fail('the content of a | or > block must start on the next line');
  if (cursor.position < cursor.text.length) cursor.newLine();
  const chomping = (before || after) as BlockHeader['chomping'];
  return { folded, chomping, deeper: digit === '' || digit === undefined ? undefined : Number(digit) };
}

const badHeader = '| or > may be followed only by one digit from 1 to 9, and - or +';
