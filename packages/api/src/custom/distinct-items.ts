import type { FaultList } from '../errors/fault-list.ts';
import { isJsonObject } from '../patch/patch-error.ts';
import { type CustomSchema, fieldOf } from './custom-schema.ts';

/** Sets, and lists with keys, have no item twice. As in Kubernetes, an object that had one twice anywhere `before` is not held to it. */
export function checkDistinctItems(schema: CustomSchema, object: unknown, before: unknown, faults: FaultList): void {
  const [now, earlier] = [faults.sibling(), faults.sibling()];
  visit(schema, object, now);
  if (now.faults.length === 0) return;
  visit(schema, before, earlier);
  if (earlier.faults.length === 0) faults.take(now);
}

/** The fields by which the items of a list are told apart; none where only whole items are. */
export function listKeys(schema: CustomSchema): readonly string[] {
  return schema['x-kubernetes-list-type'] === 'map' ? (schema['x-kubernetes-list-map-keys'] ?? []) : [];
}

export function itemIdentity(keys: readonly string[], item: unknown): string {
  return JSON.stringify(isJsonObject(item) && keys.length > 0 ? keys.map((key) => item[key] ?? null) : item);
}

function visit(schema: CustomSchema | undefined, value: unknown, faults: FaultList): void {
  if (schema === undefined) return;
  if (Array.isArray(value)) {
    if ((schema['x-kubernetes-list-type'] ?? 'atomic') !== 'atomic') checkList(listKeys(schema), value, faults);
    for (const [index, item] of value.entries()) faults.within(index, () => visit(schema.items, item, faults));
  } else if (isJsonObject(value))
    for (const [name, part] of Object.entries(value))
      if (typeof part === 'object') faults.within(name, () => visit(fieldOf(schema, name), part, faults));
}

function checkList(keys: readonly string[], items: readonly unknown[], faults: FaultList): void {
  const seen = new Set<string>();
  for (const [index, item] of items.entries()) {
    if (keys.length > 0 && item !== null && !isJsonObject(item))
      faults.invalid(`[${index}]`, item, 'must be an object in a list with keys');
    const identity = itemIdentity(keys, item);
    if (seen.has(identity)) faults.duplicate(`[${index}]`, JSON.parse(identity));
    seen.add(identity);
  }
}
