import { linearPattern, literalPattern, type PathMatch } from '@berth/api';
import { ruleFault } from '@berth/proxy';
import type { RouteMeter } from './route-meter.ts';

/** Quoted text, an escape, a class, a repetition count, or one character. */
const tokens =
  /\\Q.*?(?:\\E|$)|\\[pPx]\{\^?\w*\}|\\.|\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.?|[^\]\\])*\]?|\{(\d+)(?:,(\d*))?\}|./gs;
/** A Unicode class, or a range that ends outside Latin-1. Ignoring case visits each of its characters. */
const wideClasses = /\\[pP]|-(?:\\x\{|[\u0100-\uffff])/g;
const wideClassSteps = 2_000;
const baseSteps = 20;
/** RE2 rejects a larger count. */
const repetitionsMax = 1_000;

/** Estimates the work of compiling a regular expression: its length with all repetitions written out. */
export function patternSteps(pattern: string): number {
  const groupStarts: number[] = [];
  let [size, lastSize] = [0, 0];
  for (const [token, least, most] of pattern.matchAll(tokens)) {
    if (token === '(') groupStarts.push(size);
    const added = least === undefined ? 1 : lastSize * Math.min(Number(most || least), repetitionsMax);
    size = Math.min(size + added, pattern.length * repetitionsMax);
    if (token === ')') lastSize = size - (groupStarts.pop() ?? 0);
    else lastSize = added;
  }
  // Flags and empty quotations are no operand, so a count after them repeats what precedes them.
  const hidesOperand = /(?:\(\?[a-zA-Z-]*\)|\\E)\{/.test(pattern);
  const expanded = hidesOperand ? pattern.length * repetitionsMax : Math.max(size, pattern.length);
  return baseSteps + expanded + (pattern.match(wideClasses)?.length ?? 0) * wideClassSteps;
}

/** Why the pattern is invalid. */
export function patternError(meter: RouteMeter, pattern: string): string | undefined {
  meter.charge({ steps: patternSteps(pattern) });
  const compiled = linearPattern(pattern);
  if (!('error' in compiled)) return undefined;
  return `${JSON.stringify(pattern)} is not a regular expression in RE2 syntax: ${compiled.error}`;
}

/** Text with which every match of the pattern begins. It has no special characters. */
export function literalStart(pattern: string): string {
  let depth = 0;
  for (const [token] of pattern.matchAll(tokens)) {
    depth += Number(token === '(') - Number(token === ')');
    if (token === '|' && depth <= 0) return '';
  }
  return /^\^?([\w/-]{0,100})(?![*?{]|\(\?[^!=:]|\\Q)/.exec(pattern)?.[1] ?? '';
}

/** A cheap and valid match for at least the same requests. */
export function widerMatch(path: PathMatch, pattern: string = path.value): PathMatch {
  const start = literalStart(path.type === 'regex' ? pattern : literalPattern(path.value));
  return { ...path, type: 'regex', value: `${start}.*` };
}

/** For an object over the limit: the match itself if the meter affords it, and otherwise a cheap one that covers it. */
export function coveringMatch(meter: RouteMeter, path: PathMatch, pattern: string = path.value): PathMatch {
  const isAffordable = path.type !== 'regex' || meter.affords(patternSteps(pattern));
  return isAffordable && ruleFault({ route: '', path }) === undefined ? path : widerMatch(path, pattern);
}
