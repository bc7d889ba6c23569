import type { CelType } from './cel-type.ts';

/** What a schema says about a value, as far as expressions and their cost depend on it. */
export interface DataType {
  readonly type: CelType;
  /** The most characters, bytes, items or entries that a value can have within one request. */
  readonly sizeMax: number;
  /** The fewest bytes that a value takes as JSON. */
  readonly bytesMin: number;
  readonly isNullable?: boolean;
  /** The schema names no type. */
  readonly isOpen?: boolean;
  /** Of timestamps: written without a time of day. */
  readonly isDate?: boolean;
  /** Of objects: all fields that the schema names, as JSON writes them, also those that expressions do not see. */
  readonly properties?: ReadonlyMap<string, DataType>;
  /** Of lists and maps. */
  readonly element?: DataType;
  /** Of objects, by the name that expressions use. */
  readonly fields?: ReadonlyMap<string, { readonly name: string; readonly data: DataType }>;
  /** What makes an item of a list the same one: its fields of these names, or all of it. Absent: its place. */
  readonly itemKeys?: 'whole' | readonly string[];
}
