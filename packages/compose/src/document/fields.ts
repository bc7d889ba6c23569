import {
  below,
  type ComposeValue,
  describeValue,
  type MapValue,
  type Origin,
  type TextValue,
} from './compose-value.ts';
import type { Problems } from './problems.ts';
import { parseBytes, parseDecimal, parseFlag, parseInteger, parseSeconds } from './units.ts';

/**
 * Reads the entries of a map by name. A value of the wrong type is recorded as an error and treated as absent, so that
 * all errors can be reported at once. An empty string is absent for non-string fields, because it may come from an
 * unset variable.
 */
export class Fields {
  readonly value: MapValue;
  readonly problems: Problems;

  constructor(value: MapValue, problems: Problems) {
    this.value = value;
    this.problems = problems;
  }

  get names(): readonly string[] {
    return [...this.value.entries.keys()];
  }

  has(name: string): boolean {
    return this.find(name) !== undefined;
  }

  /** The location of the entry, even if it is absent. */
  at(name: string): Origin {
    return this.value.entries.get(name)?.at ?? below(this.value.at, name);
  }

  error(name: string, message: string): undefined {
    this.problems.error(this.at(name), message);
    return undefined;
  }

  warn(name: string, message: string): void {
    this.problems.warn(this.at(name), message);
  }

  /** Undefined also for a key without a value. */
  find(name: string): Exclude<ComposeValue, { readonly kind: 'nothing' }> | undefined {
    const value = this.value.entries.get(name);
    return value === undefined || value.kind === 'nothing' ? undefined : value;
  }

  text(name: string): string | undefined {
    const value = this.find(name);
    if (value === undefined || value.kind === 'text') return value?.text;
    return this.error(name, `expected a string, got ${describeValue(value)}`);
  }

  flag(name: string): boolean | undefined {
    return this.#parsed(name, parseFlag, 'true or false');
  }

  whole(name: string): number | undefined {
    return this.#parsed(name, parseInteger, 'an integer');
  }

  decimal(name: string): number | undefined {
    return this.#parsed(name, parseDecimal, 'a number such as 0.5');
  }

  bytes(name: string): number | undefined {
    return this.#parsed(name, parseBytes, 'a size such as 512m');
  }

  /** Like `bytes`, but a positive number below `plausibleBytes` needs a unit, which was probably forgotten. */
  size(name: string, plausibleBytes: number): number | undefined {
    const bytes = this.bytes(name);
    const count = bytes === undefined ? 0 : Number(this.text(name));
    return count > 0 && count < plausibleBytes
      ? this.error(name, `expected a size with a unit, such as ${count}m or ${count}g, got ${count} bytes`)
      : bytes;
  }

  seconds(name: string): number | undefined {
    return this.#parsed(name, parseSeconds, 'a duration such as 1m30s');
  }

  oneOf<const T extends string>(name: string, allowed: readonly T[]): T | undefined {
    return this.#parsed(name, (text) => allowed.find((each) => each === text), `one of ${allowed.join(', ')}`);
  }

  /** The members of a map. */
  fields(name: string): Fields | undefined {
    const value = this.find(name);
    if (value === undefined) return undefined;
    if (value.kind === 'map') return new Fields(value, this.problems);
    return this.error(name, `expected a map, got ${describeValue(value)}`);
  }

  /** A single string counts as a list of one item. */
  list(name: string): readonly ComposeValue[] {
    const value = this.find(name);
    if (value?.kind === 'list') return value.items;
    if (value?.kind === 'text') return value.text === '' ? [] : [value];
    if (value !== undefined) this.error(name, `expected a list, got ${describeValue(value)}`);
    return [];
  }

  texts(name: string): readonly TextValue[] {
    return this.list(name).filter((item): item is TextValue => {
      if (item.kind !== 'text') this.problems.error(item.at, `expected a string, got ${describeValue(item)}`);
      return item.kind === 'text';
    });
  }

  /** The items of a list of maps, as in the normalized form of a service. */
  items(name: string): readonly Fields[] {
    return this.list(name).flatMap((item) => {
      if (item.kind === 'map') return [new Fields(item, this.problems)];
      this.problems.error(item.at, `expected a map, got ${describeValue(item)}`);
      return [];
    });
  }

  /** The entries of a map of strings. Entries without a value are undefined. */
  pairs(name: string): readonly (readonly [string, string | undefined, Origin])[] {
    const members = this.fields(name);
    return (members?.names ?? []).map((key) => [key, members?.text(key), members?.at(key) ?? this.at(name)]);
  }

  #parsed<T>(name: string, parse: (text: string) => T | undefined, wanted: string): T | undefined {
    const value = this.find(name);
    if (value === undefined || (value.kind === 'text' && value.text === '')) return undefined;
    const parsed = value.kind === 'text' ? parse(value.text.trim()) : undefined;
    return parsed ?? this.error(name, `expected ${wanted}, got ${describeValue(value)}`);
  }
}
