import type { ValueType } from './value-type.ts';

/**
 * - `required`: defaulting gives an absent one its zero value, as Go does. An empty string or list is then rejected; a number or
 *   a message is validated by its own rules.
 * - `filled`: may be left out of a request; every stored object has it (an empty message if nothing else).
 * - `optional`: may be absent.
 */
type Presence = 'required' | 'filled' | 'optional';

declare const value: unique symbol;

/** The description of one field of a message. `Value` is its type in the interface. */
export interface Field<Value, P extends Presence = Presence> extends FieldOptions<Value> {
  /** The protobuf field number; 0 for JSON-only fields. */
  readonly number: number;
  readonly description: string;
  readonly presence: P;
  readonly type: ValueType;
  /**
   * For a field of an embedded Go struct: the numbers of the enclosing protobuf messages, outermost first. JSON inlines
   * it.
   */
  readonly embeddedIn?: readonly number[];
  /** Ties the field to its type in the interface; never set. */
  readonly [value]?: (value: Value) => Value;
}

export interface FieldOptions<Value> {
  /** The default for an absent field. */
  readonly default?: Value;
  /**
   * Absence differs from 0, false and "" (a pointer in Go). Otherwise these are dropped on arrival, like empty
   * lists and maps, so that equal objects have equal bytes.
   */
  readonly keepZero?: boolean;
  /** An empty string or list is valid, although the field is required or has a format. */
  readonly mayBeEmpty?: boolean;
  /** A required field gets no zero value (a pointer in Go). The rules of its message must expect it to be absent. */
  readonly staysAbsent?: boolean;
  /** May not change once the object exists. */
  readonly immutable?: boolean;
  /** The field is not supported: a non-empty value is rejected with this message. */
  readonly unsupported?: string;
  /** The field is accepted but has no effect: this is the warning, e.g. `is not enforced yet`. */
  readonly noEffect?: string;
  /** What a strategic merge patch does; absent: lists are replaced, messages and maps merged. */
  readonly patchStrategy?: PatchStrategy;
}

/** A field that every valid object has. */
export function required<Value>(field: Field<Value>): Field<Value, 'required'> {
  return { ...field, presence: 'required', keepZero: true };
}

/** A field that every stored object has; a message that is absent becomes empty and gets the defaults of its own fields. */
export function filled<Value>(field: Field<Value>): Field<Value, 'filled'> {
  return { ...field, presence: 'filled', keepZero: true };
}

/** `merge` keeps elements of a list that the patch does not name; `retainKeys` drops fields that the patch does not list. */
export type PatchStrategy = 'merge' | 'replace' | 'retainKeys' | 'merge,retainKeys';
