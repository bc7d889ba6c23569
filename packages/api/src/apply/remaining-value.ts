import type { FieldSet } from './field-set.ts';
import { isEmpty, noFields } from './field-set.ts';
import { fieldElement } from './fields-v1.ts';
import { elementOf } from './item-identity.ts';
import type { MergeType } from './merge-type.ts';
import { fieldsIn, itemsIn, shapeOf, typeOfField } from './shape.ts';

/** The value without the given fields; null where nothing is left of a record or list. */
export function remainingValue(type: MergeType, value: unknown, gone: FieldSet): unknown {
  if (isEmpty(gone)) return value;
  const shape = shapeOf(type, value);
  if (shape.kind === 'unit') return value;
  if (shape.kind === 'record') {
    const fields = Object.entries(fieldsIn(value)).flatMap(([name, field]) => {
      const element = fieldElement(name);
      if (gone.members.has(element)) return [];
      return [[name, remainingValue(typeOfField(shape, name), field, gone.children.get(element) ?? noFields)] as const];
    });
    return fields.length === 0 ? null : Object.fromEntries(fields);
  }
  const items = itemsIn(value).flatMap((item) => {
    const element = elementOf(shape, item);
    if (gone.members.has(element)) return [];
    return [remainingValue(shape.of, item, gone.children.get(element) ?? noFields)];
  });
  return items.length === 0 ? null : items;
}

/**
 * Adds the declared ancestors of each field to the set, so that giving up all children of a field gives up the field.
 */
export function withNamedFields(type: MergeType, set: FieldSet): FieldSet {
  const members = new Set(set.members);
  const children = new Map<string, FieldSet>();
  for (const [element, below] of set.children) {
    const name = element.startsWith('f:') ? element.slice(2) : undefined;
    if (name !== undefined && type.kind === 'record' && type.named(name) !== undefined) members.add(element);
    children.set(element, withNamedFields(typeBelow(type, name), below));
  }
  return { members, children };
}

function typeBelow(type: MergeType, name: string | undefined): MergeType {
  if (type.kind === 'record' && name !== undefined) return typeOfField(type, name);
  return type.kind === 'list' ? type.of : type;
}
