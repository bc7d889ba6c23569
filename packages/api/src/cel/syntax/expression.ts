import type { Uint } from '../value/cel-value.ts';

/** A literal value. */
export type Literal = null | boolean | bigint | number | string | Uint8Array | Uint;

/**
 * A parsed expression. `at` is the offset of its function name or operator in the source. Operators are calls of
 * functions with names such as `_+_` and `_[_]`.
 */
export type Expression =
  | { readonly kind: 'literal'; readonly at: number; readonly value: Literal }
  | { readonly kind: 'name'; readonly at: number; readonly name: string }
  | Select
  /** `has(operand.field)` */
  | { readonly kind: 'has'; readonly at: number; readonly operand: Expression; readonly field: string }
  | Call
  | { readonly kind: 'list'; readonly at: number; readonly items: readonly ListItem[] }
  | { readonly kind: 'map'; readonly at: number; readonly entries: readonly MapEntry[] }
  | { readonly kind: 'object'; readonly at: number; readonly name: string; readonly fields: readonly ObjectField[] }
  | Fold;

export interface Select {
  readonly kind: 'select';
  readonly at: number;
  readonly operand: Expression;
  readonly field: string;
  /** `operand.?field` */
  readonly optional: boolean;
}

export interface Call {
  readonly kind: 'call';
  readonly at: number;
  readonly name: string;
  /** The receiver in `target.name(…)`. */
  readonly target?: Expression;
  readonly parts: readonly Expression[];
}

/** With `?` the item is there only if its value, an optional, has one. */
export interface ListItem {
  readonly value: Expression;
  readonly optional: boolean;
}

export interface MapEntry extends ListItem {
  readonly key: Expression;
}

export interface ObjectField extends ListItem {
  readonly at: number;
  readonly name: string;
}

export type FoldKind =
  | 'all'
  | 'exists'
  | 'exists-one'
  | 'map'
  | 'filter'
  | 'to-map'
  | 'to-entries'
  | 'sort-by'
  | 'optional-map'
  | 'optional-flat-map';

/** A macro: it runs `body` with each item of `range` under the names of `variables`. */
export interface Fold {
  readonly kind: 'fold';
  readonly at: number;
  readonly fold: FoldKind;
  readonly range: Expression;
  /** One variable for the item (for maps, the key), or two for the index or key and the value. */
  readonly variables: readonly [string, string?];
  /** Only items that satisfy it are processed. */
  readonly filter?: Expression;
  readonly body: Expression;
}
