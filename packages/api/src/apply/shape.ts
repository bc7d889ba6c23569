import { isJsonObject, type JsonObject } from '../patch/patch-error.ts';
import type { ItemsType, MergeType, RecordType } from './merge-type.ts';

const freeRecord: RecordType = { kind: 'record', named: () => undefined, others: { kind: 'free' } };
const unitShape = { kind: 'unit' } as const;

/** How a value is merged. For a `free` type, this depends on the value. */
export type Shape = { readonly kind: 'unit' } | RecordType | ItemsType;

export function shapeOf(type: MergeType, value: unknown): Shape {
  if (type.kind !== 'free') return type;
  return isJsonObject(value) ? freeRecord : unitShape;
}

/** Unknown fields are treated as units; decoding has normally rejected them already. */
export function typeOfField(record: RecordType, name: string): MergeType {
  return record.named(name) ?? record.others ?? unitShape;
}

/** Null and absent records have no fields. */
export function fieldsIn(value: unknown): JsonObject {
  return isJsonObject(value) ? value : {};
}

export function itemsIn(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Whether neither value has children that could be owned separately. If so, they are treated as units. */
export function hasNoChildren(shape: Shape, one: unknown, other: unknown): boolean {
  if (shape.kind === 'unit') return true;
  if (shape.kind === 'list') return itemsIn(one).length === 0 && itemsIn(other).length === 0;
  for (const _ in fieldsIn(one)) return false;
  for (const _ in fieldsIn(other)) return false;
  return true;
}
