import type { CelType } from './cel-type.ts';

/** What a schema says about a value, as far as expressions and their cost depend on it. */
export interface DataType {
  readonly type: CelType;
  /** The most characters, bytes, items or entries that a value can have within one request. */
  readonly sizeMax: number;
  /** The minimum size of a value as JSON. */
  readonly bytesMin: number;
  readonly isNullable?: boolean;
  /** The schema names no type. */
  readonly isOpen?: boolean;
  /** For timestamps: written without a time of day. */
  readonly isDate?: boolean;
  /** For objects: all declared fields by their JSON name, including those that expressions cannot access. */
  readonly properties?: ReadonlyMap<string, DataType>;
  /** For lists and maps. */
  readonly element?: DataType;
  /** For objects: the fields by the name that expressions use. */
  readonly fields?: ReadonlyMap<string, { readonly name: string; readonly data: DataType }>;
  /** What identifies a list item: these key fields, or the whole value. If absent, its index. */
  readonly itemKeys?: 'whole' | readonly string[];
}
