import { dirname, join, normalize } from 'node:path';
import { tablesOf } from '../markdown.ts';
import { readSource } from '../source-tree.ts';
import type { PageRow, TableSource } from './page-rows.ts';

const page = 'docs/reference/limits.md';

/** The second cell of every row has numbers that link to their constants: `[3 MiB](../packages/…/file.ts#bodyBytes)`. */
export const limitTables: readonly TableSource[] = tablesOf(readSource(page)).map(({ heading }) => ({
  page,
  heading,
  rows: ({ rows }) => rows.map(withNumbers),
}));

const numberLink = /\[([^\]]+)\]\(([^#)]+)#([^)]+)\)/g;

function withNumbers([what = '', numbers = '', ...rest]: PageRow): PageRow {
  const words = numbers.replaceAll(numberLink, '');
  if (words === numbers || /\d/.test(words))
    throw new Error(`${page}: a number of "${what}" does not link to its constant`);
  const current = numbers.replaceAll(numberLink, (_link, text: string, file: string, constant: string) => {
    const value = valueIn(readSource(normalize(join(dirname(page), file))), constant);
    return `[${inUnitOf(text, value)}](${file}#${constant})`;
  });
  return [what, current, ...rest];
}

const units: Readonly<Record<string, number>> = {
  '': 1,
  ms: 1,
  s: 1_000,
  min: 60_000,
  h: 3_600_000,
  days: 86_400_000,
  bytes: 1,
  KiB: 1024,
  MiB: 1024 ** 2,
  GiB: 1024 ** 3,
  '%': 0.01,
};

/** Formats bytes, milliseconds or a fraction in the unit that the page uses: `1.5 MiB`, `10 min`, `3 %`. */
function inUnitOf(formatted: string, value: number): string {
  const unit = /^[\d.,]+(?: (\S+))?$/.exec(formatted)?.[1] ?? '';
  const factor = units[unit];
  if (factor === undefined) throw new Error(`${page}: "${formatted}" is not a number with a known unit`);
  return `${Number((value / factor).toFixed(3)).toLocaleString('en')} ${unit}`.trim();
}

/**
 * Reads the value of a constant or field, e.g. `bodyBytes` or `tokenTtlSeconds.default`. Seconds are converted to
 * milliseconds.
 */
function valueIn(source: string, name: string): number {
  const [outer = '', inner] = name.split('.');
  const value =
    inner === undefined ? numberNamed(outer, source) : numberNamed(inner, source.slice(source.indexOf(`${outer} =`)));
  return /seconds/i.test(outer) ? value * 1000 : value;
}

/** Evaluates the first match of `NAME = NUMBER`, `NAME: NUMBER` or `NAME: … ?? NUMBER`. */
function numberNamed(name: string, source: string): number {
  const pattern = new RegExp(
    `\\b${name}(?:: number)?\\s*[=:]\\s*(?:[\\w.]+ \\?\\? )?(?<value>[\\d(][^,;}\\n]*|[KM]iB)[,;}\\s]`,
  );
  const value = pattern.exec(source)?.groups?.['value'];
  if (value === undefined) throw new Error(`found no numeric constant named ${name}`);
  const arithmetic = value.replaceAll('_', '').replaceAll(/[a-z]\w*/gi, (word) => String(wordValue(word, source)));
  if (!/^[\d\s.*+<()-]+$/.test(arithmetic)) throw new Error(`${name} is not a plain arithmetic expression: ${value}`);
  return Number(new Function(`return ${arithmetic}`)());
}

function wordValue(word: string, source: string): number {
  return units[word] ?? numberNamed(word, source);
}
