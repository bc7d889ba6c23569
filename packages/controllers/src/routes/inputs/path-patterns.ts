import { linearPattern, type PathMatch, patternSteps, patternTokens } from '@berth/api';
import { literalPattern } from '@berth/api/ingress';
import { expressionStepsMax, ruleFault } from '@berth/proxy';
import type { RouteMeter } from './route-meter.ts';

/** Why the pattern is invalid. */
export function patternError(meter: RouteMeter, pattern: string): string | undefined {
  const steps = patternSteps(pattern);
  meter.charge({ steps });
  if (steps > expressionStepsMax)
    return `${JSON.stringify(pattern.slice(0, 100))} needs ${steps} steps to compile, but the limit for one regular expression is ${expressionStepsMax}; use + or * in place of large counts`;
  meter.chargeExpressions([pattern], 0);
  const compiled = linearPattern(pattern);
  if (!('error' in compiled)) return undefined;
  return `${JSON.stringify(pattern)} is not a regular expression in RE2 syntax: ${compiled.error}`;
}

/** Text with which every match of the pattern begins. It has no special characters. */
export function literalStart(pattern: string): string {
  let depth = 0;
  for (const [token] of pattern.matchAll(patternTokens)) {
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

/**
 * For an object over the limit: the match itself if the meter affords it, and otherwise a cheap one that covers it.
 * Without a meter, no expression is read.
 */
export function coveringMatch(meter: RouteMeter | undefined, path: PathMatch, pattern: string = path.value): PathMatch {
  const isUsable =
    path.type !== 'regex' || (meter?.affords(patternSteps(pattern)) && meter.chargeExpressions([path.value], 0) > 0);
  return isUsable && ruleFault({ route: '', path }) === undefined ? path : widerMatch(path, pattern);
}
