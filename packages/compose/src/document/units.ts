import { parseDurationMs } from '@berth/api/basics';

/** Parsers for sizes, durations, booleans and numbers. Each returns undefined for invalid input. */

const byteUnits: Readonly<Record<string, number>> = { '': 1, k: 2 ** 10, m: 2 ** 20, g: 2 ** 30, t: 2 ** 40 };

/** `512m`, `1.5gb`, `64KiB`, `20Gi`, `1048576`. As in Docker, all units are powers of 1,024. */
export function parseBytes(text: string): number | undefined {
  // Both -1 and 0 mean unlimited.
  if (text === '-1') return 0;
  const [, count, unit = ''] = /^(\d+(?:\.\d+)?) ?(?:([kmgt])i?)?b?$/i.exec(text.trim()) ?? [];
  if (count === undefined) return undefined;
  const scale = byteUnits[unit.toLowerCase()] ?? 1;
  return Math.round(Number(count) * scale);
}

/** `1m30s`, `500ms`, `2.5s`, `0` in seconds. */
export function parseSeconds(text: string): number | undefined {
  const ms = parseDurationMs(text);
  return ms === undefined ? undefined : ms / 1_000;
}

const truths: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', 'on', 'y', '1'].map((word): [string, boolean] => [word, true]),
  ...['false', 'no', 'off', 'n', '0'].map((word): [string, boolean] => [word, false]),
]);

export function parseFlag(text: string): boolean | undefined {
  return truths.get(text.toLowerCase());
}

export function parseDecimal(text: string): number | undefined {
  return /^\d+(?:\.\d*)?$|^\.\d+$/.test(text) ? Number(text) : undefined;
}

/** Accepts a sign and YAML's digit separators. */
export function parseInteger(text: string): number | undefined {
  const digits = text.replaceAll('_', '');
  return /^[-+]?\d{1,15}$/.test(digits) ? Number(digits) : undefined;
}

/** Permission bits: octal with a leading zero, as in YAML, and otherwise decimal. */
export function parseMode(text: string): number | undefined {
  const octal = /^0o?([0-7]{1,4})$/.exec(text)?.[1];
  if (octal !== undefined) return Number.parseInt(octal, 8);
  return /^\d{1,4}$/.test(text) ? Number(text) : undefined;
}
