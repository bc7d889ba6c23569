import { BoundedMap } from '../../bounded-map.ts';
import { type LinearPattern, linearPattern } from '../../text/linear-pattern.ts';
import { boolType } from '../check/cel-type.ts';
import { type CelValue, Failure, PlainList } from '../value/cel-value.ts';
import { fn, int, listOf, method, type Overload, text } from './declaration.ts';

/** The number of compiled patterns that are cached. Most are constants that are reused for every object. */
const keptMax = 256;
const kept = new BoundedMap<string, LinearPattern>(keptMax);

export function compiledPattern(pattern: string): LinearPattern | Failure {
  const known = kept.get(pattern);
  if (known !== undefined) return known;
  const compiled = linearPattern(pattern);
  if ('error' in compiled) return new Failure(compiled.error);
  kept.set(pattern, compiled);
  return compiled;
}

function using(pattern: string, run: (compiled: LinearPattern) => CelValue): CelValue {
  const compiled = compiledPattern(pattern);
  return compiled instanceof Failure ? compiled : run(compiled);
}

const matches = (whole: string, pattern: string): CelValue => using(pattern, (compiled) => compiled.test(whole));

/** Functions that take a regular expression. A constant one is checked at compile time. */
export const patternNames: ReadonlySet<string> = new Set(['matches', 'find', 'findAll']);

export const patternFunctions: readonly Overload[] = [
  fn('matches', [text, text], boolType, matches),
  method('matches', [text, text], boolType, matches),
  method('find', [text, text], text.type, (whole, pattern) => using(pattern, (found) => found.find(whole, 1)[0] ?? '')),
  method('findAll', [text, text], listOf(text).type, (whole, pattern) =>
    using(pattern, (compiled) => new PlainList(compiled.find(whole, Infinity))),
  ),
  method('findAll', [text, text, int], listOf(text).type, (whole, pattern, max) =>
    using(pattern, (compiled) => new PlainList(compiled.find(whole, max < 0n ? Infinity : Number(max)))),
  ),
];
