/** A position in a text. Line and column start at 1. */
export interface TextPosition {
  readonly line: number;
  readonly column: number;
}

/** The text is not valid YAML or exceeds a limit. The message is meant for its author. */
export class YamlError extends Error {
  readonly place: TextPosition;

  constructor(message: string, place: TextPosition) {
    super(message);
    this.name = 'YamlError';
    this.place = place;
  }
}

const tab = 0x09;
const lineFeed = 0x0a;
const carriageReturn = 0x0d;
const space = 0x20;
const hash = 0x23;

const tabMessage = 'tabs cannot be used for indentation; use spaces';

export const isLineEnd = (code: number): boolean => code === lineFeed || code === carriageReturn || Number.isNaN(code);
export const isBlank = (code: number): boolean => code === space || code === tab;
export const isBlankOrEnd = (code: number): boolean => isBlank(code) || isLineEnd(code);

/** A forward-only position in a text that tracks the current line. */
export class TextCursor {
  readonly text: string;
  position = 0;
  /** The offset of the current line. */
  lineStart = 0;
  /** The offset of the first tab since the start of the line or the last call of `skip`. */
  #tabAt: number | undefined;

  constructor(text: string) {
    this.text = text;
  }

  /** Characters from the beginning of the line. */
  get column(): number {
    return this.position - this.lineStart;
  }

  /** The character code at the position, or NaN past the end. */
  code(ahead = 0): number {
    return this.text.charCodeAt(this.position + ahead);
  }

  /** Whether `-`, `?` or `:` is an indicator here: a blank or line break follows. */
  isAtIndicator(character: '-' | '?' | ':'): boolean {
    return this.text[this.position] === character && isBlankOrEnd(this.code(1));
  }

  /** `---` or `...` at the beginning of a line, or the end of the text. */
  isAtDocumentEnd(): boolean {
    if (this.position >= this.text.length) return true;
    return this.isAtMarker('---') || this.isAtMarker('...');
  }

  isAtMarker(marker: '---' | '...'): boolean {
    return this.column === 0 && this.text.startsWith(marker, this.position) && isBlankOrEnd(this.code(3));
  }

  /** Skips one line break: LF, CRLF or CR. */
  newLine(): void {
    this.position += this.code() === carriageReturn && this.code(1) === lineFeed ? 2 : 1;
    this.lineStart = this.position;
  }

  skipBlanks(): void {
    while (isBlank(this.code())) this.position++;
  }

  /** Skips blanks, comments and empty lines. Returns whether it moved to another line. */
  skip(): boolean {
    const { lineStart } = this;
    this.#tabAt = undefined;
    for (;;) {
      const code = this.code();
      if (code === tab) this.#tabAt ??= this.position;
      if (isBlank(code)) this.position++;
      else if (code === hash) this.skipToLineEnd();
      else if (code === lineFeed || code === carriageReturn) {
        this.newLine();
        this.#tabAt = undefined;
      } else return this.lineStart !== lineStart;
    }
  }

  skipToLineEnd(): void {
    while (!isLineEnd(this.code())) this.position++;
  }

  /** A block that starts here sets the indentation of what follows, which a tab would make ambiguous. */
  rejectTab(): void {
    if (this.#tabAt !== undefined) this.fail(tabMessage, this.#tabAt);
  }

  fail(message: string, position: number = this.position): never {
    // Whatever went wrong at the start of a line that is indented with a tab, the tab is the likely cause.
    const lineStart = this.text.lastIndexOf('\n', position - 1) + 1;
    const tabAt = /^( *)\t[ \t]*(?:[\w.-]+)?$/.exec(this.text.slice(lineStart, position))?.[1]?.length;
    if (tabAt !== undefined) throw new YamlError(tabMessage, positionIn(this.text, lineStart + tabAt));
    throw new YamlError(message + hintAbout(this.text, position), positionIn(this.text, position));
  }
}

/** Text that looks like syntax but is not, so that parsing fails a few lines later, where nothing is wrong. */
const lookalikes: readonly (readonly [RegExp, string])[] = [
  [/(?:^ *-?|:)\u00a0/m, 'has a no-break space (U+00A0), as text copied from a web page may: type a plain one'],
  [/^[ \t]*\/[/*]/m, 'is not a comment: comments start with #'],
];
const hintReachCharacters = 200;

function hintAbout(text: string, position: number): string {
  const start = text.lastIndexOf('\n', position - hintReachCharacters) + 1;
  const lineEnd = text.indexOf('\n', position);
  const near = text.slice(start, lineEnd < 0 ? undefined : lineEnd);
  for (const [pattern, hint] of lookalikes) {
    const at = near.search(pattern);
    if (at >= 0) return ` (line ${positionIn(text, start + at).line} ${hint})`;
  }
  return '';
}

export function positionIn(text: string, position: number): TextPosition {
  return positionsIn(text)(position);
}

/** For many positions in one text, which is searched for its line breaks once, at the first call. */
export function positionsIn(text: string): (position: number) => TextPosition {
  let lineStarts: readonly number[] | undefined;
  return (position) => {
    lineStarts ??= lineStartsOf(text);
    let [low, high] = [0, lineStarts.length - 1];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if ((lineStarts[middle] ?? 0) <= position) low = middle;
      else high = middle - 1;
    }
    return { line: low + 1, column: position - (lineStarts[low] ?? 0) + 1 };
  };
}

function lineStartsOf(text: string): readonly number[] {
  const starts = [0];
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code === lineFeed || (code === carriageReturn && text.charCodeAt(at + 1) !== lineFeed)) starts.push(at + 1);
  }
  return starts;
}

/** Truncates a text for an error message. */
export function excerpt(text: string): string {
  return text.length > 60 ? `${text.slice(0, 60)}…` : text;
}
