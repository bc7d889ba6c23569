/** Where something stands in a text; both count from 1. */
export interface TextPlace {
  readonly line: number;
  readonly column: number;
}

/** A text that is no YAML, or more than is taken; the message is for whoever wrote it. */
export class YamlError extends Error {
  readonly place: TextPlace;

  constructor(message: string, place: TextPlace) {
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

const tabMessage = 'a tab stands where spaces must indent';

export const isLineEnd = (code: number): boolean => code === lineFeed || code === carriageReturn || Number.isNaN(code);
export const isBlank = (code: number): boolean => code === space || code === tab;
export const isBlankOrEnd = (code: number): boolean => isBlank(code) || isLineEnd(code);

/** A place in a text that moves forward only, and knows the line it is in. */
export class TextCursor {
  readonly text: string;
  position = 0;
  /** Where the present line begins. */
  lineStart = 0;
  /** Since the last line began, or since the last call of `skip`: where a tab stood first. */
  #tabAt: number | undefined;

  constructor(text: string) {
    this.text = text;
  }

  /** Characters from the beginning of the line. */
  get column(): number {
    return this.position - this.lineStart;
  }

  /** The character there as a number, or NaN behind the end. */
  code(ahead = 0): number {
    return this.text.charCodeAt(this.position + ahead);
  }

  /** One of the characters `-`, `?` and `:` that stands for itself: a blank or the line's end follows. */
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

  /** Goes over one line end, of any system. */
  newLine(): void {
    this.position += this.code() === carriageReturn && this.code(1) === lineFeed ? 2 : 1;
    this.lineStart = this.position;
  }

  skipBlanks(): void {
    while (isBlank(this.code())) this.position++;
  }

  /** Goes to what comes next, over blanks, comments and empty lines; true when it stands on another line. */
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

  /** What begins here gives those behind it their indentation, which is not to be guessed from a tab. */
  refuseTab(): void {
    if (this.#tabAt !== undefined) this.fail(tabMessage, this.#tabAt);
  }

  fail(message: string, position: number = this.position): never {
    // Whatever went wrong at the start of a line that is indented with a tab, the tab is the likely cause.
    const lineStart = this.text.lastIndexOf('\n', position - 1) + 1;
    const tabAt = /^( *)\t[ \t]*(?:[\w.-]+)?$/.exec(this.text.slice(lineStart, position))?.[1]?.length;
    if (tabAt !== undefined) throw new YamlError(tabMessage, placeIn(this.text, lineStart + tabAt));
    throw new YamlError(message + hintAbout(this.text, position), placeIn(this.text, position));
  }
}

/** What looks like syntax but is text, so that reading fails some lines later, where nothing is wrong. */
const lookalikes: readonly (readonly [RegExp, string])[] = [
  [/(?:^ *-?|:)\u00a0/m, 'has a no-break space (U+00A0), as text copied from a web page may: type a plain one'],
  [/^[ \t]*\/[/*]/m, 'is no comment: only # begins one'],
];
const hintReachCharacters = 200;

function hintAbout(text: string, position: number): string {
  const start = text.lastIndexOf('\n', position - hintReachCharacters) + 1;
  const lineEnd = text.indexOf('\n', position);
  const near = text.slice(start, lineEnd < 0 ? undefined : lineEnd);
  for (const [pattern, hint] of lookalikes) {
    const at = near.search(pattern);
    if (at >= 0) return ` (line ${placeIn(text, start + at).line} ${hint})`;
  }
  return '';
}

export function placeIn(text: string, position: number): TextPlace {
  let line = 1;
  let lineStart = 0;
  for (let at = 0; at < position; at++) {
    const code = text.charCodeAt(at);
    if (code !== lineFeed && (code !== carriageReturn || text.charCodeAt(at + 1) === lineFeed)) continue;
    line++;
    lineStart = at + 1;
  }
  return { line, column: position - lineStart + 1 };
}

/** As much of a text as a message can hold. */
export function excerpt(text: string): string {
  return text.length > 60 ? `${text.slice(0, 60)}…` : text;
}
