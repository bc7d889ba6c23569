import { offlineStartMinutesMin, parseDurationMs } from '@berth/api/basics';
import { InvalidArgumentError } from 'commander';

// Parsers of flag values. Commander prints their errors after the name of the flag.

function invalid(expected: string, text: string): never {
  throw new InvalidArgumentError(`expected ${expected}, got "${text}"`);
}

export function wholeNumber(text: string): number {
  return /^\d{1,9}$/.test(text) ? Number(text) : invalid('a whole number', text);
}

/** Shell completion reads the property `choices` of the parser. */
export function oneOf<const T extends readonly string[]>(allowed: T): (text: string) => T[number] {
  const parse = (text: string) => (allowed.includes(text) ? text : invalid(`one of ${allowed.join(', ')}`, text));
  return Object.assign(parse, { choices: allowed });
}

/** A duration of at most ten seconds, in milliseconds. */
export function milliseconds(text: string): number {
  const value = parseDurationMs(text) ?? Number.NaN;
  return value <= 10_000 ? value : invalid('a duration such as 40ms, at most 10s', text);
}

/** Parses `1%` as 1. */
export function percent(text: string): number {
  const value = Number(/^(\d+(?:\.\d+)?)%$/.exec(text)?.[1] ?? Number.NaN);
  return value <= 100 ? value : invalid('a percentage such as 1%', text);
}

/** A duration in seconds, rounded up to a whole number. */
export function seconds(text: string): number {
  return Math.ceil((parseDurationMs(text) ?? invalid('a duration such as 90s, 1h30m or 7d', text)) / 1_000);
}

export const offlineStartHelp =
  'save pods and their Secrets to disk, and start them after a boot without a server, up to this long after the last contact';

/** Returns the text, which is passed to an agent. */
export function offlineDuration(text: string): string {
  const isValid = (parseDurationMs(text) ?? 0) >= offlineStartMinutesMin * 60_000;
  return isValid ? text : invalid(`a duration of at least ${offlineStartMinutesMin}m, such as 7d`, text);
}

/** Returns the text if `errorOf` finds no error in it. */
export function checkedBy(errorOf: (text: string) => string | undefined): (text: string) => string {
  return (text) => {
    const error = errorOf(text);
    return error === undefined ? text : invalid(error.replace(/^must be /, ''), text);
  };
}

/** The number in `dc-2`, `dc2` or `2`. */
export function dataCenter(text: string): number {
  return Number(/^(?:dc-?)?(\d{1,2})$/.exec(text)?.[1] ?? invalid('a data center such as dc-2 or 2', text));
}

/** Collects the values of a flag that can be repeated. */
export function collected(value: string, before: readonly string[] = []): readonly string[] {
  return [...before, value];
}

/** Rejects a second, different value, which would silently replace the first. */
export function single(remedy: string): (value: string, before: string | undefined) => string {
  return (value, before = value) => {
    if (before !== value)
      throw new InvalidArgumentError(`expected one value, got "${before}" and "${value}": ${remedy}`);
    return value;
  };
}
