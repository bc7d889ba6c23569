import type { ValueType } from './value-type.ts';

/**
 * - `required`: defaulting gives an absent one its zero value, as Go does. An empty text or list is then rejected; a number or
 *   a message is judged by its own rules.
 * - `filled`: may be left out of a request; every stored object has it (an empty message if nothing else).
 * - `optional`: may be absent.
 */
type Presence = 'required' | 'filled' | 'optional';

declare const value: unique symbol;

/** All that is known of one field of a message. `Value` is its type in the interface. */
export interface Field<Value, P extends Presence = Presence> extends FieldFacts<Value> {
  /** Number in protobuf; 0 for what travels in JSON alone. */
  readonly number: number;
  readonly description: string;
  readonly presence: P;
  readonly type: ValueType;
  /** Numbers of the nested messages, the outer first, that hold this field in protobuf, where JSON has it directly (Go's embedded structs). */
  readonly embeddedIn?: readonly number[];
  /** Ties the field to its type in the interface; never set. */
  readonly [value]?: (value: Value) => Value;
}

export interface FieldFacts<Value> {
  /** What an absent field is given. */
  readonly default?: Value;
  /**
   * Absence differs from 0, false and "" (a pointer in Go). Otherwise these are dropped on arrival, like empty
   * lists and maps, so that equal objects have equal bytes.
   */
  readonly keepZero?: boolean;
  /** The empty text or list is valid, although the field is required or has a format. */
  readonly mayBeEmpty?: boolean;
  /** A required field gets no zero value (a pointer in Go). The rules of its message must expect it to be absent. */
  readonly staysAbsent?: boolean;
  /** May not change once the object exists. */
  readonly immutable?: boolean;
  /** Why asking for something with the field is refused, e.g. `NFS volumes are not served by Berth yet`. */
  readonly refused?: string;
  /** The field is accepted and changes nothing: what the client is told then, e.g. `is not enforced yet`. */
  readonly unheeded?: string;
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
