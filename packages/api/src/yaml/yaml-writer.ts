import { resolveScalar } from './scalar-resolution.ts';

/** Characters that need quoting: control characters, and the additional line breaks of YAML 1.1. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what is looked for.
const unprintable = /[\x00-\x08\x0b-\x1f\x7f-\x9f\u2028\u2029\ufeff\ufffe\uffff]|\p{Surrogate}/u;
/** Prefixes, suffixes and substrings that are syntax if unquoted. */
const marked = /^[-?:](?:\s|$)|^[,[\]{}#&*!|>'"%@`=\s]|^(?:---|\.\.\.)|:(?:\s|$)|\s#|\s$|^<<$/;
/** Times, dates and stray dots, which other YAML 1.1 parsers read as numbers or dates. */
const numberElsewhere = /^[-+]?\d[\d_]*(?::[0-5]?\d)+(?:\.\d*)?$|^\d{4}-\d\d?-\d\d?(?:[Tt\s]|$)|^[-+]?[._]+$/;

/** Formats JSON values as YAML that every 1.1 or 1.2 parser, including kubectl and `readYaml`, reads back unchanged. */
export function formatYaml(value: unknown): string {
  return `${blockOf(value, 0).replace(/^\n/, '')}\n`;
}

/** The text after `key:` or `-`: a scalar on the same line, or a block that starts with a line break. */
function blockOf(value: unknown, depth: number): string {
  if (typeof value === 'string') return textOf(value, depth);
  if (typeof value !== 'object' || value === null) return String(value ?? null);
  const indent = '  '.repeat(depth);
  if (Array.isArray(value)) {
    if (value.length === 0) return '[]';
    return value.map((item) => `\n${indent}- ${blockOf(item, depth + 1).trimStart()}`).join('');
  }
  const entries = Object.entries(value).filter(([, member]) => member !== undefined);
  if (entries.length === 0) return '{}';
  return entries
    .map(([key, member]) => {
      const block = blockOf(member, depth + 1);
      return `\n${indent}${keyOf(key)}:${block.startsWith('\n') ? '' : ' '}${block}`;
    })
    .join('');
}

function keyOf(key: string): string {
  return needsQuotes(key) ? quoted(key) : key;
}

function textOf(text: string, depth: number): string {
  if (!text.includes('\n')) return needsQuotes(text) ? quoted(text) : text;
  // An empty or indented first line would need an indentation indicator, and editors strip trailing blanks.
  if (unprintable.test(text) || /^\s|[ \t](?:\n|$)/.test(text)) return quoted(text);
  const indent = '  '.repeat(Math.max(depth, 1));
  const chomping = text.endsWith('\n\n') ? '+' : text.endsWith('\n') ? '' : '-';
  const lines = text.replace(/\n$/, '').split('\n');
  return `|${chomping}${lines.map((line) => (line === '' ? '\n' : `\n${indent}${line}`)).join('')}`;
}

function needsQuotes(text: string): boolean {
  return (
    resolveScalar(text) !== text ||
    marked.test(text) ||
    numberElsewhere.test(text) ||
    unprintable.test(text) ||
    text.includes('\n')
  );
}

function quoted(text: string): string {
  return JSON.stringify(text).replace(
    new RegExp(unprintable.source, 'gu'),
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}
