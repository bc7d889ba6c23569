import { parseDurationMs } from '@berth/api/basics';

/** An invalid scenario. The message names the field. */
export class ScenarioError extends Error {}

/** An error in one field. Its message is the path, if there is one, and the detail. */
export class ScenarioFieldError extends ScenarioError {
  readonly field: string;
  readonly detail: string;

  constructor(field: string, detail: string) {
    super(field === '' ? detail : `${field}: ${detail}`);
    this.field = field;
    this.detail = detail;
  }
}

/** A value of a scenario file, with its path for error messages. */
export class Field {
  readonly value: unknown;
  readonly path: string;

  constructor(value: unknown, path: string) {
    this.value = value;
    this.path = path;
  }

  get isSet(): boolean {
    return this.value !== undefined && this.value !== null;
  }

  fail(expected: string): never {
    const found = this.isSet ? JSON.stringify(this.value).slice(0, 80) : 'nothing';
    throw new ScenarioFieldError(this.path, `expected ${expected}, got ${found}`);
  }

  /** The keys of an object. Throws if it has one that is not allowed. */
  keys(allowed?: readonly string[]): readonly string[] {
    if (typeof this.value !== 'object' || this.value === null || Array.isArray(this.value)) this.fail('an object');
    const keys = Object.keys(this.value);
    const unknown = keys.find((key) => allowed?.includes(key) === false);
    if (unknown === undefined) return keys;
    throw new ScenarioFieldError(this.at(unknown).path, `unknown field; expected one of ${allowed?.join(', ')}`);
  }

  /** The one key among `choices` that an object has. It may also have the keys in `others`. */
  choice<Key extends string>(choices: readonly Key[], others: readonly string[] = []): Key {
    const keys = this.keys([...choices, ...others]);
    const [chosen, ...more] = choices.filter((choice) => keys.includes(choice));
    return chosen === undefined || more.length > 0 ? this.fail(`exactly one of ${choices.join(', ')}`) : chosen;
  }

  at(key: string): Field {
    const value = this.isSet ? (this.value as Readonly<Record<string, unknown>>)[key] : undefined;
    return new Field(value, this.path === '' ? key : `${this.path}.${key}`);
  }

  /** An absent list is empty. */
  list(lengthMax = 1_000): readonly Field[] {
    if (!this.isSet) return [];
    if (!Array.isArray(this.value) || this.value.length > lengthMax) this.fail(`a list of at most ${lengthMax} items`);
    return this.value.map((item, index) => new Field(item, `${this.path}[${index}]`));
  }

  text(): string {
    return typeof this.value === 'string' && this.value !== '' ? this.value : this.fail('a non-empty string');
  }

  oneOf<T extends string>(allowed: readonly T[]): T {
    return allowed.find((each) => each === this.value) ?? this.fail(`one of ${allowed.join(', ')}`);
  }

  boolean(): boolean {
    return typeof this.value === 'boolean' ? this.value : this.fail('true or false');
  }

  integer(least: number, most: number): number {
    const { value } = this;
    const isValid = typeof value === 'number' && Number.isInteger(value) && value >= least && value <= most;
    return isValid ? value : this.fail(`a whole number from ${least} to ${most}`);
  }

  durationMs(): number {
    const durationMs =
      typeof this.value === 'string' || this.value === 0 ? parseDurationMs(`${this.value}`) : undefined;
    return durationMs ?? this.fail('a duration such as 20s or 5m');
  }

  /** `{ [name]: read(field) }` if the field is set, otherwise an empty object. */
  optional<Name extends string, T>(name: Name, read: (field: Field) => T): { readonly [Key in Name]?: T } {
    return (this.isSet ? { [name]: read(this) } : {}) as { readonly [Key in Name]?: T };
  }
}
