import { type HeaderChanges, linearPattern, type PathRewrite, patternSteps } from '@berth/api';
import { hexOf } from './config-text.ts';

const textBytesMax = 4096;
export const patternBytesMax = 1024;
/** The library parses and compiles one expression without a pause. */
export const expressionStepsMax = 5_000;
export const integerMax: number = 2 ** 31 - 1;
const token = /^[A-Za-z0-9!#$%&'*+.^_`|~-]{1,256}$/;
export const hostName: RegExp = /^[a-z0-9_][a-z0-9_.-]{0,252}$/;
/** A route that changed these could make one message look like two. */
const framingHeaders: ReadonlySet<string> = new Set(['content-length', 'transfer-encoding']);

export function expect(holds: boolean, field: string, found: unknown, expected: string): void {
  if (!holds) throw new Error(`${field} is ${JSON.stringify(found)?.slice(0, 100)}, but must be ${expected}`);
}

export function checkRewrite(rewrite: PathRewrite | undefined): void {
  if (rewrite === undefined) return;
  checkText('the new path', rewrite.value, patternBytesMax);
  if (rewrite.type === 'regex') checkPattern('the rewritten path', rewrite.pattern);
  else if (rewrite.value !== '') checkPath('the new path', rewrite.value);
  if (rewrite.type === 'prefix') checkPath('the replaced prefix', rewrite.from);
}

export function checkHeaders({ set = [], add = [], remove = [] }: HeaderChanges = {}): void {
  for (const name of [...remove, ...[...set, ...add].map((header) => header.name)]) checkHeaderName(name);
  for (const { name, value } of [...set, ...add]) checkText(`the value of header ${name}`, value);
}

export function checkHeaderName(name: string): void {
  checkToken('a header name', name);
  expect(!framingHeaders.has(name.toLowerCase()), 'a header name', name, 'a header that does not frame the message');
}

export function checkAuthority(field: string, host: string | undefined): void {
  if (host !== undefined) expect(/^[\w.-]{1,253}(?::\d{1,5})?$/.test(host), field, host, 'a host name');
}

export function checkToken(field: string, text: string): void {
  expect(token.test(text), field, text, 'an HTTP token of at most 256 characters');
}

export function checkText(field: string, text: string, bytesMax: number = textBytesMax): void {
  expect(!/[^\t -~\u{80}-\u{10ffff}]/u.test(text), field, text, 'text without control characters');
  expect(
    3 * text.length <= bytesMax || hexOf(text).length <= 2 * bytesMax,
    field,
    text,
    `at most ${bytesMax} bytes long`,
  );
}

export function checkPath(field: string, path: string): void {
  checkText(field, path, patternBytesMax);
  expect(path.startsWith('/'), field, path, 'a path that begins with /');
}

export function checkPattern(field: string, pattern: string): void {
  checkText(field, pattern, patternBytesMax);
  expect(
    patternSteps(pattern) <= expressionStepsMax,
    field,
    pattern,
    `at most ${expressionStepsMax} characters long with its repetitions written out; use + or * in place of large counts`,
  );
  // Alone, it cannot close the group that anchors it. In the group, it cannot quote the group's end.
  for (const text of pattern.includes('\\Q') ? [pattern, `(?:${pattern})`] : [pattern]) {
    const compiled = linearPattern(text);
    if ('error' in compiled) expect(false, field, pattern, `a regular expression in RE2 syntax (${compiled.error})`);
  }
}

export function checkInteger(field: string, value: number, min: number, max: number): void {
  expect(Number.isInteger(value) && value >= min && value <= max, field, value, `an integer from ${min} to ${max}`);
}

export function checkChoice<T>(field: string, value: T | undefined, choices: readonly T[]): void {
  const expected = `${choices.slice(0, -1).join(', ')} or ${choices.at(-1)}`;
  expect(value === undefined || choices.includes(value), field, value, expected);
}

/** HAProxy must accept each range that passes, because a list in a shared file cannot be traced to one entry. */
export function checkRanges(field: string, ranges: readonly string[] = []): void {
  for (const range of ranges) {
    const [, address = '', bits = '0'] = /^([^/]{2,45})(?:\/(0|[1-9]\d{0,2}))?$/.exec(range) ?? [];
    const isValid = ipv4.test(address) ? Number(bits) <= 32 : isIpv6(address) && Number(bits) <= 128;
    expect(isValid, field, range, 'an IP address or a CIDR');
  }
}

const ipv4 = /^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/;

function isIpv6(address: string): boolean {
  const halves = address.replace(/[^:]+$/, (last) => (ipv4.test(last) ? '0:0' : last)).split('::');
  const groups = halves.flatMap((half) => (half === '' ? [] : half.split(':')));
  const hasLength = halves.length === 1 ? groups.length === 8 : halves.length === 2 && groups.length < 8;
  return hasLength && groups.every((group) => /^[0-9a-f]{1,4}$/i.test(group));
}
