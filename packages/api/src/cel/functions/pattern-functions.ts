import { type LinearPattern, linearPattern } from '../../text/linear-pattern.ts';
import { boolType } from '../check/cel-type.ts';
import { type CelValue, Failure, PlainList } from '../value/cel-value.ts';
import { fn, int, listOf, method, type Overload, text } from './declaration.ts';

export function compiledPattern(pattern: string): LinearPattern | Failure {
  const compiled = linearPattern(pattern);
  return 'error' in compiled ? new Failure(compiled.error) : compiled;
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
