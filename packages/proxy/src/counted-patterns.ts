import { literalPattern } from '@berth/api/ingress';
import { encodedPath } from './config-text.ts';

// PCRE's JIT compiler counts a step toward its match limit only at the end of a repetition. Alternatives, and the
// characters that it reads, are free, so the limit alone bounds no time. These functions make all work count.

/** An escape, a percent-encoded byte, a class, the start of a group, a quantifier, or one character. */
const tokenPattern =
  /\\[pPx]\{\^?\w*\}|\\[pP].|\\x..|\\[0-7]{1,3}|\\.|%[\dA-Fa-f]{2}(?![*+?{])|\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]\\])*\]|\((?:\?(?:P?<\w+>|[a-zA-Z-]*[:)]))?|(?:[*+?]|\{\d+(?:,\d*)?\})\??|./gsu;
const quantifier = /^(?:[*+?]|\{\d)/;
/** A repetition of nothing, which counts as one step. */
export const step = '\\P{Any}?+';
const charactersPerStep = 6;
/** A Unicode class or a word boundary takes as long as this many characters. */
const unicodeClassCharacters = 4;
export const startLengthMax = 64;

export interface PatternOptions {
  readonly ignoreCase?: boolean | undefined;
  /** The text is a path. The expression may spell a character with or without percent-encoding. */
  readonly path?: 'encoded' | 'decoded';
  /** Repetitions become lazy, which counts each character as it is read. The extent of a match and its groups change. */
  readonly isLazy?: boolean;
  /** Assertions about the previous character always hold. */
  readonly ignoresBoundaries?: boolean;
}

export interface CountedPattern {
  /** One group in PCRE's syntax. */
  readonly text: string;
  /** How many ordinary steps its slowest step takes. */
  readonly weight: number;
  /** If it matches anywhere in a text, it also matches at the start. */
  readonly matchesAtStart: boolean;
}

function tokensOf(pattern: string): readonly string[] {
  const unquoted = pattern.replaceAll(/\\Q(.*?)(?:\\E|$)|\\./gs, (text, quoted?: string) =>
    quoted === undefined ? text : literalPattern(quoted),
  );
  return unquoted.match(tokenPattern) ?? [];
}

/** An equivalent of a valid RE2 expression, whose time is linear in its steps and the length of the text. */
export function countedPattern(pattern: string, options: PatternOptions): CountedPattern {
  const all = tokensOf(pattern);
  // Two such repetitions in a row would take quadratic time.
  const isDoubled = options.isLazy === true && all.slice(0, 2).join('') === '.*' && matchesAtStart(all.slice(2));
  const tokens = all.slice(isDoubled ? 2 : 0);
  let [text, uncounted] = ['', 0];
  // Each attempt clears the groups.
  let slowest = tokens.filter((token) => /^\((?:$|.*>)/.test(token)).length;
  for (const [at, token] of tokens.entries()) {
    if (quantifier.test(token)) {
      // Before a literal character, a greedy repetition would give back its text without counting.
      text += options.isLazy === true ? token.replace(/(?<=.)\??$/, '?') : token + step;
      uncounted = 0;
      continue;
    }
    const repeats = Number(/^\{(\d+)/.exec(tokens[at + 1] ?? '')?.[1] ?? 1);
    const characters = unicodeClassCharacters * (token.match(/\\[pb]/gi)?.length ?? 0) || 1;
    if (token !== ')') slowest = Math.max(slowest, characters * Math.max(repeats, 1));
    if (uncounted >= charactersPerStep || tokens[at - 1] === '|' || (token === ')' && repeats > 1)) {
      text += step;
      uncounted = 0;
    }
    text += translated(token, options);
    uncounted += characters;
  }
  const flags = `${options.ignoreCase === true ? 'i' : ''}${options.path === undefined ? '' : 's'}`;
  return {
    text: `(?${flags}:${text})`,
    weight: Math.max(1, slowest / charactersPerStep),
    matchesAtStart: matchesAtStart(tokens),
  };
}

function translated(token: string, { path, ignoresBoundaries, isLazy }: PatternOptions): string {
  // PCRE would read these two as a back reference and as the start of a quantifier.
  if (/^\\[0-7]/.test(token)) return `\\o{${token.slice(1)}}`;
  if (token === '{') return '\\{';
  if (isLazy === true && /^\(\?[^P<]/.test(token)) return token.replaceAll('U', '');
  if (ignoresBoundaries === true && /^\\[AbB]/.test(token)) return '(?:)';
  if (path === undefined) return token;
  if (path === 'decoded' && /^%../.test(token)) return `(?:${token}|\\x${token.slice(1)})`;
  // PCRE compares bytes, so a class matches no character that has several.
  const characters = token.startsWith('[^') ? [] : (token.match(/[^\0-~]|(?<=^\\?) /gu) ?? []);
  const spellings = characters.flatMap((each) => [each, encodedPath(each)]);
  return spellings.length === 0 ? token : `(?:${[...new Set([...spellings, token])].join(`|${step}`)})`;
}

function matchesAtStart(tokens: readonly string[]): boolean {
  const start = requiredStart(tokens);
  const isAnchored = tokens.join('').slice(0, -start.length).endsWith('^') && !quantifier.test(start);
  return isAnchored || /^\.[*+]/.test(start);
}

/** The expression from its first character on, or nothing if a match can begin in another way. */
function requiredStart(tokens: readonly string[]): string {
  const first = tokens.findIndex((token) => !['^', '(', '(?:', '(?i)'].includes(token));
  let [depth, enclosing] = [0, 0];
  for (const [at, token] of tokens.entries()) {
    depth += Number(/^\([^)]*$/.test(token)) - Number(token === ')');
    const isOptional = depth < enclosing && quantifier.test(tokens[at + 1] ?? '');
    if (isOptional || (token === '|' && depth === enclosing)) return '';
    enclosing = at < first ? depth : Math.min(enclosing, depth);
  }
  return tokens.slice(first).join('');
}

/** Text with which every match begins, in lower case. It has no character that a normalized path encodes. */
export function patternStart(pattern: string): string {
  const start = /^[\w/-]*(?![*?{]|\(\?[a-zA-Z-]*\))/.exec(requiredStart(tokensOf(pattern)))?.[0] ?? '';
  return start.slice(0, startLengthMax).toLowerCase();
}
