// Writes and edits the lines of env files. What an edit does not name stays as it was written.
import { type EnvEntry, type EnvFormat, envEntries } from './env-file.ts';

/**
 * A value in the default format. It uses the simplest form, because applications that read the file themselves differ
 * in their rules for quotes.
 */
export function writtenValue(value: string): string {
  if (/^[\w@%+=:,./-]*$/.test(value)) return value;
  if (!/['\\\r\n]/.test(value)) return `'${value}'`;
  const escaped = value
    .replaceAll(/["\\$]/g, '\\$&')
    .replaceAll('\n', '\\n')
    .replaceAll('\r', '\\r');
  return `"${escaped}"`;
}

export function envLines(values: Iterable<readonly [string, string]>): string {
  return Array.from(values, ([name, value]) => `${name}=${writtenValue(value)}\n`).join('');
}

/** Each text begins on a new line, and only the first keeps its byte order mark. */
export function joinedTexts(texts: readonly string[]): string {
  return texts.reduce((whole, text) => {
    if (whole === '' || text === '') return whole + text;
    return whole + (/[\r\n]$/.test(whole) ? '' : lineEndOf(whole)) + text.replace(/^\ufeff/, '');
  }, '');
}

const lineEndOf = (text: string): string => (text.includes('\r\n') ? '\r\n' : '\n');

/** Replaces the value of each line with this name by `written`, or adds a line at the end. */
export function withValue(text: string, format: EnvFormat, name: string, written: string): string {
  const entries = envEntries(text, format).filter((entry) => entry.name === name);
  if (entries.length === 0) return joinedTexts([text, `${name}=${written}${lineEndOf(text)}`]);
  return entries.reduceRight((edited, { end, value, valueStart }) => {
    const rest = edited.slice(end);
    // Without quotes, the value would include what follows it on its line.
    const isOpen = written !== '' && /^[^\S\r\n]* #/.test(rest);
    const needsQuotes = !/^["']/.test(written) && !isOpen && !/^[^\S\r\n]*(?:[\r\n]|$)/.test(rest);
    const sign = value === undefined ? '=' : '';
    return edited.slice(0, valueStart) + sign + (needsQuotes ? `"${written}"` : written) + rest;
  }, text);
}

/** Removes the lines with these names, including a comment on the same line. */
export function withoutNames(text: string, format: EnvFormat, names: readonly string[]): string {
  const entries = envEntries(text, format).filter(({ name }) => names.includes(name));
  return entries.reduceRight(withoutEntry, text);
}

function withoutEntry(text: string, { end, start }: EnvEntry): string {
  const before = text.slice(0, start);
  const kept = before.slice(0, before.search(/(?<![ \t])[ \t]*$/));
  const [tail] = /^[^\S\r\n]*(?:#[^\r\n]*)?(?:\r\n?|\n|$)/.exec(text.slice(end)) ?? [];
  // Several variables may share a line.
  if (tail === undefined) return before + text.slice(end).trimStart();
  return kept + text.slice(/(?:^\ufeff?|[\r\n])$/.test(kept) ? end + tail.length : end);
}
