import { isJsonObject } from '../patch/patch-error.ts';
import { FieldCollector, type FieldSet } from './field-set.ts';
import { fieldElement } from './fields-v1.ts';
import { elementOf } from './item-identity.ts';
import type { ItemsType, MergeType, RecordType } from './merge-type.ts';
import { fieldsIn, itemsIn, shapeOf, typeOfField } from './shape.ts';

/** The set of all fields that a value contains. */
export function fieldsOf(type: MergeType, value: unknown): FieldSet {
  const found = new FieldCollector();
  collect(type, value, [], found);
  return found;
}

function collect(type: MergeType, value: unknown, path: string[], found: FieldCollector): void {
  const shape = shapeOf(type, value);
  if (shape.kind === 'unit') found.add(path);
  else if (shape.kind === 'record') collectFields(shape, value, path, found);
  else collectItems(shape, value, path, found);
}

/** A declared field is owned only through its children. Undeclared and empty fields are also owned themselves. */
function collectFields(record: RecordType, value: unknown, path: string[], found: FieldCollector): void {
  for (const [name, field] of Object.entries(fieldsIn(value))) {
    path.push(fieldElement(name));
    collect(typeOfField(record, name), field, path, found);
    const hasNoChildren = field === null || (isJsonObject(field) && Object.keys(field).length === 0);
    if (hasNoChildren || record.named(name) === undefined) found.add(path);
    path.pop();
  }
}

/** Duplicate items are owned together, without their children. */
function collectItems(list: ItemsType, value: unknown, path: string[], found: FieldCollector): void {
  const items = itemsIn(value).map((item) => ({ item, element: elementOf(list, item) }));
  const times = new Map<string, number>();
  for (const { element } of items) times.set(element, (times.get(element) ?? 0) + 1);
  for (const { item, element } of items) {
    path.push(element);
    if (times.get(element) === 1) collect(list.of, item, path, found);
    found.add(path);
    path.pop();
  }
}
