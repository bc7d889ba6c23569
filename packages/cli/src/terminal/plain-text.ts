import { styleText } from 'node:util';

export type Style = 'bold' | 'dim' | 'green' | 'red' | 'yellow' | 'cyan';

const styles: readonly Style[] = ['bold', 'dim', 'green', 'red', 'yellow', 'cyan'];

/** The escape sequences that this program uses for styling. */
const ownSequences: ReadonlySet<string> = new Set(styles.flatMap((style) => styled(style, '\n').split('\n')));

// biome-ignore lint/suspicious/noControlCharactersInRegex: the pattern exists to find them.
const controls = /\x1b\[\d+m|[\x00-\x08\x0b-\x1f\x7f-\x9f]/g;

export function styled(style: Style, text: string): string {
  return styleText(style, text, { validateStream: false });
}

/**
 * Makes untrusted text safe for a terminal by escaping control characters as kubectl does, e.g. `^[`. Tabs and newlines
 * are kept and, with `keepStyles`, so are the sequences from `styled`.
 */
export function plainText(text: string, { keepStyles = false }: { readonly keepStyles?: boolean } = {}): string {
  return text.replace(controls, (found) => (keepStyles && ownSequences.has(found) ? found : escaped(found)));
}

/** Like `plainText`, for a table cell: multi-line text is cut after the first line. */
export function cellText(text: string): string {
  const [first = '', ...more] = text.split(/[\r\n\f]/);
  return plainText(more.length === 0 ? first : `${first}...`);
}

/** Marks the further lines of a message, so that its author cannot imitate other output. */
export function continuedText(text: string): string {
  return text.trimEnd().replaceAll(/\r?\n/g, '\n      | ');
}

function escaped(controlled: string): string {
  const code = controlled.charCodeAt(0);
  const name = code < 0x80 ? `^${String.fromCharCode(code ^ 0x40)}` : `\\u00${code.toString(16)}`;
  return name + controlled.slice(1);
}
