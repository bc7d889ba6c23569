import type { Message } from './message.ts';

/** A string format. `check` returns the error, or undefined. */
export interface TextFormat {
  /** A readable name, also used in OpenAPI. */
  readonly name: string;
  check(text: string): string | undefined;
  /** The spelling that is stored, where several are accepted. */
  canonical?(text: string): string;
  /** The warning about the spelling that was sent, or undefined. */
  warning?(text: string): string | undefined;
}

/** How a value is represented in JSON and protobuf. The walkers in this directory switch on `kind`. */
export type ValueType =
  | TextType
  | IntegerType
  | { readonly kind: 'boolean' }
  /** A resource amount; kept in canonical text. */
  | { readonly kind: 'quantity' }
  /** RFC 3339 text; kept in UTC, in whole seconds or microseconds. */
  | { readonly kind: 'time'; readonly precision: 'seconds' | 'micros' }
  /** An integer or a string, e.g. a port number or name. */
  | { readonly kind: 'int-or-string' }
  /** Base64 text. */
  | { readonly kind: 'bytes' }
  | JsonType
  | ListType
  | MapType
  | { readonly kind: 'message'; readonly message: Message<object> };

/** Any JSON object, either opaque or with a custom reader. */
export interface JsonType {
  readonly kind: 'json';
  /** Returns a copy with only the known fields. Paths are relative to the field. */
  readonly read?: (sent: Readonly<Record<string, unknown>>, errors: JsonErrors) => Readonly<Record<string, unknown>>;
}

export interface JsonErrors {
  unknown(path: readonly string[]): void;
  mistyped(path: readonly string[], wanted: string, found: unknown): void;
}

export interface TextType {
  readonly kind: 'text';
  /** The allowed values. */
  readonly values?: readonly string[];
  readonly format?: TextFormat;
  readonly bytesMax?: number;
}

export interface IntegerType {
  readonly kind: 'integer';
  readonly bits: 32 | 64;
  readonly min?: number;
  readonly max?: number;
  /** Kubernetes' message for the range, if it has a special one. */
  readonly rule?: string;
}

export interface ListType extends ListFieldOptions {
  readonly kind: 'list';
  readonly of: ValueType;
}

/** How lists behave under the kinds of patches. */
export interface ListFieldOptions {
  /** For server-side apply: atomic, a set of values, or a map keyed by `mapKeys`. */
  readonly listType?: 'atomic' | 'set' | 'map';
  readonly mapKeys?: readonly string[];
  /** For strategic merge patches: the field that identifies an element. */
  readonly mergeKey?: string;
  /** Elements may not share the value of this field; validation says `Duplicate value`. */
  readonly unique?: string;
  /** Validation accepts equal elements in this set. */
  readonly mayRepeat?: boolean;
  readonly itemsMax?: number;
}

export interface MapType {
  readonly kind: 'map';
  readonly of: ValueType;
  /** Server-side apply treats the map as one unit. */
  readonly atomic?: boolean;
}
