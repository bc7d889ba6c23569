import { hexOf, word } from './config-text.ts';
import { countedPattern, type PatternOptions, step } from './counted-patterns.ts';

/** The steps that one request may take to choose its route, and again in the route's filters. It then gets 400. */
export const requestStepsMax = 1_500_000;
export const refusal = 'http-request deny deny_status 400';
/** What HAProxy itself spends on each match of a global substitution. */
const replacementSteps = `(?:${step}){32}`;

/** How much of the text an expression must match. */
type Extent = 'whole' | 'start' | 'part';

/**
 * The only way in which a user's regular expression reaches the configuration. HAProxy reads a reached limit as "no
 * match", so each use of `matching` or `substitution` needs a guard, or `differing` as its counterpart.
 */
export class BoundedExpression {
  readonly #pattern: string;
  readonly #options: PatternOptions;
  readonly #group: string;
  readonly #match: string;
  readonly #matchesAtStart: boolean;
  readonly #limit: number;

  /** One evaluation takes at most `steps`. */
  constructor(pattern: string, extent: Extent, steps: number, options: PatternOptions = {}) {
    const { text, weight, matchesAtStart } = countedPattern(pattern, options);
    this.#pattern = pattern;
    this.#options = options;
    this.#group = text;
    this.#matchesAtStart = matchesAtStart;
    this.#match = `${extent === 'part' && !matchesAtStart ? '(?s:.*?)' : ''}${text}${extent === 'whole' ? '$' : ''}`;
    this.#limit = Math.ceil(steps / weight);
  }

  /** A pattern for the texts that are known to match. */
  get matching(): string {
    return word(this.#limited(`^${this.#match}`));
  }

  /** A pattern for the texts that are known not to match. */
  get differing(): string {
    return word(this.#limited(`^(?!${this.#match})`));
  }

  /** Converters that give 1 for a text at which the limit is reached, and otherwise 0. */
  get undecided(): string {
    return `set-var(txn.text),${regsub(this.#decision(`(?:${this.#match}|)`), 'x')},strcmp(txn.text),not`;
  }

  matches(sample: string): string {
    return `{ ${sample} -m reg -- ${this.matching} }`;
  }

  /** Refuses the request unless the first match, or its absence, is found within the limit. */
  guard(sample: string): string {
    return this.#guard(sample, `(?:${this.#match}|)`);
  }

  /** The same for all matches. A global substitution has a new limit at each position, so only this bounds it. */
  globalGuards(sample: string): string[] {
    const guard = this.#guard(
      sample,
      `(?:(?:(?>${this.#group})${replacementSteps}|${this.#matchesAtStart ? '.++' : '.'})*+.?)*+$`,
    );
    const { text } = countedPattern(this.#pattern, { ...this.#options, ignoresBoundaries: true });
    // HAProxy cuts the text after each match, which moves boundaries. Every way to match must then fit the limit.
    return text === this.#group ? [guard] : [guard, this.#guard(sample, `(?!.*?${text}${replacementSteps}(*F))`)];
  }

  /** A sample expression that replaces the match, all matches or the whole text. `value` has `$1` to `$9` for groups. */
  substitution(sample: string, replaced: 'match' | 'matches' | 'text', value: string): string {
    const matches = (this.#matchesAtStart ? '\\A' : '') + this.#group;
    const pattern = { match: `^${this.#match}`, matches, text: `^${this.#match}.*` }[replaced];
    return word(`${sample},${regsub(this.#limited(pattern), value, replaced === 'matches' ? ',g' : '')}`);
  }

  /** A greedy match reads the text once without counting, so the limit also applies to its length. */
  #guard(sample: string, pattern: string): string {
    const isShort = this.#limit < 2 ** 15 ? `{ ${sample} -m len le ${this.#limit} } ` : '';
    return `${refusal} unless ${isShort}{ ${sample} -m reg -- ${word(this.#decision(pattern))} } || !{ ${sample} -m found }`;
  }

  /** Has a lower limit than the expressions that rely on it, whose steps differ slightly. */
  #decision(pattern: string): string {
    return this.#limited(`^${pattern}`, 0);
  }

  /** The two optimizations would read text without counting. */
  #limited(pattern: string, spareSteps = 16): string {
    return `(*LIMIT_MATCH=${this.#limit + spareSteps})(*NO_AUTO_POSSESS)(*NO_START_OPT)${pattern}`;
  }
}

function regsub(pattern: string, value: string, flags = ''): string {
  const replacement = value.replaceAll(/\$([1-9])|[^\w/.:-]/gu, (text, group?: string) =>
    group === undefined ? hexOf(text).replaceAll(/../g, '\\x$&') : `\\${group}`,
  );
  return `regsub('${pattern.replaceAll("'", "'\\''")}','${replacement}'${flags})`;
}
