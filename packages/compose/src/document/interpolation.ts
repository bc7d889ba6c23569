/** Variables by name, e.g. a `Map`. */
export interface Variables {
  get(name: string): string | undefined;
  /** Called for a reference that has neither a value nor a default. */
  onUnset?(name: string): void;
}

/** By the name of a service in the file, the values that replace the project's variables in its definition. */
export type ServiceVariables = (service: string) => Readonly<Record<string, string>> | undefined;

export function withOwnVariables<T extends Variables>(variables: T, own: ReturnType<ServiceVariables>): T {
  return own
    ? { ...variables, get: (name) => (Object.hasOwn(own, name) ? own[name] : variables.get(name)) }
    : variables;
}

/** Invalid interpolation syntax, or a required variable that is not set. */
export class InterpolationError extends Error {}

type Operator = '' | '-' | ':-' | '?' | ':?' | '+' | ':+';

interface Substitution {
  readonly name: string;
  readonly operator: Operator;
  /** The part after the operator: the default, the message or the alternative. */
  readonly word: Template;
}

type Template = readonly (string | Substitution)[];

/** The maximum nesting depth of substitutions. */
const depthMax = 20;
/** A longer result is an error, because references to references can double a text with each line. */
const lengthMax = 4 * 2 ** 20;

/**
 * Substitutes `$NAME`, `${NAME}` and the forms with a default (`:-`, `-`), an error message (`:?`, `?`) or an
 * alternative (`:+`, `+`), which may be nested. `$$` is a literal dollar sign, as is `$` before any other character.
 * `unset` is called for each variable that has neither a value nor a default.
 */
export function interpolate(text: string, variables: Variables, unset: (name: string) => void): string {
  return text.includes('$') ? evaluated(new TemplateReader(text).read(), variables, unset) : text;
}

/** The variables that a text refers to, also in defaults. Throws an `InterpolationError` if its syntax is invalid. */
export function referencedNames(text: string): readonly string[] {
  const namesIn = (template: Template): readonly string[] =>
    template.flatMap((part) => (typeof part === 'string' ? [] : [part.name, ...namesIn(part.word)]));
  return namesIn(new TemplateReader(text).read());
}

function evaluated(template: Template, variables: Variables, unset: (name: string) => void): string {
  const parts = template.map((part) => (typeof part === 'string' ? part : substituted(part, variables, unset)));
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  if (length > lengthMax)
    throw new InterpolationError(`the text has ${length} characters with its variables; the limit is ${lengthMax}`);
  return parts.join('');
}

function substituted(
  { name, operator, word }: Substitution,
  variables: Variables,
  unset: (name: string) => void,
): string {
  const value = variables.get(name);
  const isThere = value !== undefined && !(operator.startsWith(':') && value === '');
  if (value === undefined && (operator === '' || operator.endsWith('?'))) variables.onUnset?.(name);
  switch (operator) {
    case '':
      if (value === undefined) unset(name);
      return value ?? '';
    case '-':
    case ':-':
      return isThere ? value : evaluated(word, variables, unset);
    case '+':
    case ':+':
      return isThere ? evaluated(word, variables, unset) : '';
    case '?':
    case ':?': {
      if (isThere) return value;
      const message = evaluated(word, variables, unset);
      const what = value === '' ? 'is empty' : 'is not set';
      throw new InterpolationError(`the variable ${name} ${what}${message === '' ? '' : `: ${message}`}`);
    }
  }
}

const nameForm = /[_a-zA-Z][_a-zA-Z0-9]*/y;
const operatorForm = /:?[-?+]|(?=\})/y;

class TemplateReader {
  readonly #text: string;
  #position = 0;
  #depth = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** Reads to the end of the text or, inside braces, to the closing brace. */
  read(): Template {
    const parts: (string | Substitution)[] = [];
    let openBraces = 0;
    let literal = '';
    for (; this.#position < this.#text.length;) {
      const character = this.#text.charAt(this.#position);
      if (character === '$') {
        const part = this.#variable();
        if (typeof part === 'string') literal += part;
        else {
          parts.push(literal, part);
          literal = '';
        }
        continue;
      }
      if (this.#depth > 0 && character === '{') openBraces++;
      if (this.#depth > 0 && character === '}' && openBraces-- === 0) break;
      literal += character;
      this.#position++;
    }
    return [...parts, literal];
  }

  /** Reads the substitution or literal that starts at a dollar sign. */
  #variable(): string | Substitution {
    this.#position++;
    const next = this.#text.charAt(this.#position);
    if (next === '$') {
      this.#position++;
      return '$';
    }
    if (next === '{') return this.#braced();
    const name = this.#take(nameForm);
    return name === undefined ? '$' : { name, operator: '', word: [] };
  }

  #braced(): Substitution {
    const start = this.#position - 1;
    this.#position++;
    const name = this.#take(nameForm);
    const operator = name === undefined ? undefined : this.#take(operatorForm);
    if (name === undefined || operator === undefined) throw this.#wrong(start);
    if (++this.#depth > depthMax)
      throw new InterpolationError(`variables are nested more than ${depthMax} levels deep`);
    const word = this.read();
    this.#depth--;
    if (this.#text.charAt(this.#position) !== '}') throw this.#wrong(start);
    this.#position++;
    return { name, operator: operator as Operator, word };
  }

  #take(form: RegExp): string | undefined {
    form.lastIndex = this.#position;
    const found = form.exec(this.#text)?.[0];
    this.#position += found?.length ?? 0;
    return found;
  }

  #wrong(start: number): InterpolationError {
    const found = this.#text.slice(start, start + 40);
    return new InterpolationError(
      `expected a variable such as \${NAME} or \${NAME:-default}, got ${JSON.stringify(found)}; write $$ for a literal dollar sign`,
    );
  }
}
