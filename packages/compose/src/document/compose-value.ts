import type { TextPosition } from '@berth/api';

/** A file of a project. */
export interface SourceFile {
  /** The name that the user or another file gave, relative to the working directory. */
  readonly name: string;
  /** The directory that its relative paths are resolved against. */
  readonly dir: string;
  /** `start` counts characters from the beginning. Undefined for a file that cannot be read. */
  placeOf(start: number): TextPosition | undefined;
}

/** The source location of a value, for error messages. It is preserved through merges and `extends`. */
export interface Origin {
  readonly source: SourceFile;
  readonly start: number;
  /** `services.web.ports[0]`. */
  readonly path: string;
  /** The variables that the text at this location refers to. Absent if it has none. */
  readonly variables?: readonly string[];
  /** The text with a `valueMark` in place of each variable's value. Absent if the file itself gives the whole text. */
  readonly written?: string;
}

/** No text of a file has a NUL character. */
export const valueMark = (variable = ''): string => `\0${variable}\0`;

/** The YAML tags `!reset` and `!override`, which control how a value is merged. */
export type Mark = 'reset' | 'override';

interface Placed {
  readonly at: Origin;
  readonly mark?: Mark;
}

/** Numbers and booleans are strings too: the reader of a field parses them. */
export interface TextValue extends Placed {
  readonly kind: 'text';
  readonly text: string;
  /** It stands in the file as it is, without quotes or variables. */
  readonly isUnquoted?: boolean;
}

/** A key without a value, or `null`. */
export interface NullValue extends Placed {
  readonly kind: 'nothing';
}

export interface ListValue extends Placed {
  readonly kind: 'list';
  readonly items: readonly ComposeValue[];
}

export interface MapValue extends Placed {
  readonly kind: 'map';
  readonly entries: ReadonlyMap<string, ComposeValue>;
}

export type ComposeValue = TextValue | NullValue | ListValue | MapValue;

/** The location of a whole file, without line and column. */
export function wholeFile(name: string): Origin {
  return { source: { name, dir: '.', placeOf: () => undefined }, start: 0, path: '' };
}

export function textValue(at: Origin, text: string): TextValue {
  return { kind: 'text', at, text };
}

export function mapValue(at: Origin, entries: Iterable<readonly [string, ComposeValue]>): MapValue {
  return { kind: 'map', at, entries: new Map(entries) };
}

export function listValue(at: Origin, items: readonly ComposeValue[]): ListValue {
  return { kind: 'list', at, items };
}

/** The location of a map entry or list item. */
export function below(at: Origin, step: string | number): Origin {
  const path = typeof step === 'number' ? `${at.path}[${step}]` : at.path === '' ? step : `${at.path}.${step}`;
  return { ...at, path };
}

/** Describes a value for an error message. */
export function describeValue(value: ComposeValue | undefined): string {
  switch (value?.kind) {
    case undefined:
    case 'nothing':
      return 'nothing';
    case 'list':
      return 'a list';
    case 'map':
      return 'a map';
    case 'text':
      return JSON.stringify(value.text.length > 60 ? `${value.text.slice(0, 60)}…` : value.text);
  }
}
