import { RE2JS, RE2Set } from 're2js';
import { BoundedMap } from '../bounded-map.ts';

/**
 * A user's regular expression, in RE2 syntax. Matching takes linear time for any pattern, whereas JavaScript's engine
 * can take hours for a hundred characters.
 */
export interface LinearPattern {
  /** The number of instructions of its program. The first use compiles it. */
  readonly size: number;
  /** Whether it matches anywhere in the text. */
  test(text: string): boolean;
  /** The first matches, at most `max`. */
  find(text: string, max: number): readonly string[];
}

/** The maximum length of a pattern. */
const patternLengthMax = 16_384;

/** A pattern with more `patternSteps` is refused unread. */
const patternStepsMax = 200_000;

/** Quoted text, an escape, a class, a repetition count, or one character. */
export const patternTokens: RegExp =
  /\\Q.*?(?:\\E|$)|\\[pPx]\{\^?\w*\}|\\.|\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.?|[^\]\\])*\]?|\{(\d+)(?:,(\d*))?\}|./gs;
const unicodeClassSteps = 200;
/** Ignoring case visits each character of a range that ends outside Latin-1. */
const wideRangeSteps = 2_000;
const baseSteps = 20;
/** RE2 rejects a larger count. */
const repetitionsMax = 1_000;

type Parsed = LinearPattern | { readonly error: string };

/** Weighted by characters. An entry holds no program. */
const parsed = new BoundedMap<string, Parsed>(4_000_000, ({ length }) => length + 300);
/** Weighted by instructions. Only patterns that are matched in this process have an entry. */
const programs = new BoundedMap<string, RE2JS>(500_000, (_pattern, program) => program.programSize() + 500);

/** Estimates the work of compiling a pattern, in linear time: its length with all repetitions written out. */
export function patternSteps(pattern: string): number {
  const groupStarts: number[] = [];
  let [size, lastSize] = [0, 0];
  for (const [token, least, most] of pattern.matchAll(patternTokens)) {
    if (token === '(') groupStarts.push(size);
    const own = token.startsWith('\\Q') ? token.length : 1;
    const added = least === undefined ? own : lastSize * Math.min(Number(most || least), repetitionsMax);
    size = Math.min(size + added, pattern.length * repetitionsMax);
    lastSize = token === ')' ? size - (groupStarts.pop() ?? 0) : added;
  }
  // Flags and empty quotations are no operand, so a count after them repeats what precedes them.
  const hidesOperand = /(?:\(\?[a-zA-Z-]*\)|\\Q\\E)\{/.test(pattern);
  const expanded = hidesOperand ? pattern.length * repetitionsMax : Math.max(size, pattern.length);
  const count = (part: RegExp): number => pattern.match(part)?.length ?? 0;
  const wideRanges = /\(\?[a-zA-Z]*i/.test(pattern) ? count(/-(?:\\x\{|[\u0100-\uffff])/g) : 0;
  return baseSteps + expanded + count(/\\[pP]/g) * unicodeClassSteps + wideRanges * wideRangeSteps;
}

/** The only place that compiles users' patterns. It checks the syntax, and leaves the compilation to the first use. */
export function linearPattern(pattern: string): Parsed {
  if (pattern.length > patternLengthMax) return { error: `pattern is longer than ${patternLengthMax} characters` };
  const known = parsed.get(pattern);
  if (known !== undefined) return known;
  const result = parse(pattern);
  parsed.set(pattern, result);
  return result;
}

function parse(pattern: string): Parsed {
  const steps = patternSteps(pattern);
  if (steps > patternStepsMax)
    return {
      error: `pattern needs ${steps} steps to compile, but the limit is ${patternStepsMax}; use smaller repetition counts`,
    };
  try {
    new RE2Set().add(pattern);
  } catch (error) {
    return { error: error instanceof Error ? error.message : String(error) };
  }
  let size: number | undefined;
  return {
    get size() {
      size ??= compile(pattern).programSize() - emptyGroupSize;
      return size;
    },
    test: (text) => programOf(pattern).test(text),
    find(text, max) {
      const matcher = programOf(pattern).matcher(text);
      const found: string[] = [];
      while (found.length < max && matcher.find()) found.push(matcher.group() ?? '');
      return found;
    },
  };
}

const emptyGroupSize = 3;

/** The empty group turns off the library's analysis of patterns that begin with `^`, which takes cubic time. */
function compile(pattern: string): RE2JS {
  return RE2JS.compile(`()${pattern}`);
}

function programOf(pattern: string): RE2JS {
  const known = programs.get(pattern);
  if (known !== undefined) return known;
  const program = compile(pattern);
  programs.set(pattern, program);
  return program;
}
