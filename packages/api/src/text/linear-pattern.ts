import { RE2JS } from 're2js';

/**
 * A user's regular expression, in RE2 syntax. Matching takes linear time for any pattern, whereas JavaScript's engine
 * can take hours for a hundred characters.
 */
export interface LinearPattern {
  /** Whether it matches anywhere in the text. */
  test(text: string): boolean;
  /** The first matches, at most `max`. */
  find(text: string, max: number): readonly string[];
}

/** The maximum length of a pattern. */
const patternLengthMax = 16_384;

/** Compiles a pattern, or returns its error. */
export function linearPattern(pattern: string): LinearPattern | { readonly error: string } {
  if (pattern.length > patternLengthMax) return { error: `pattern is longer than ${patternLengthMax} characters` };
  try {
    const compiled = RE2JS.compile(pattern);
    return {
      test: (text) => compiled.test(text),
      find(text, max) {
        const matcher = compiled.matcher(text);
        const found: string[] = [];
        while (found.length < max && matcher.find()) found.push(matcher.group() ?? '');
        return found;
      },
    };
  } catch (error) {
    return { error: error instanceof Error ? error.message : String(error) };
  }
}
