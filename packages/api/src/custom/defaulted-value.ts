import { isJsonObject, type JsonObject } from '../patch/patch-error.ts';
import { type CustomSchema, fieldOf } from './custom-schema.ts';
import { prunedDefault } from './pruned-value.ts';

/**
 * Applies the schema's defaults, and removes nulls that it does not allow. Unchanged values keep their identity, so
 * that reading stored objects copies nothing.
 */
export function defaultedValue(schema: CustomSchema | undefined, value: unknown): unknown {
  if (schema === undefined) return value;
  if (Array.isArray(value)) return defaultedItems(schema.items, value);
  return isJsonObject(value) ? defaultedFields(schema, value) : value;
}

function defaultedItems(schema: CustomSchema | undefined, items: readonly unknown[]): readonly unknown[] {
  if (schema === undefined) return items;
  const next = items.map((item) => {
    const given = isBareNull(schema, item) ? (defaultOf(schema) ?? null) : item;
    return defaultedValue(schema, given);
  });
  return next.every((item, index) => item === items[index]) ? items : next;
}

function defaultedFields(schema: CustomSchema, object: JsonObject): JsonObject {
  let next: Record<string, unknown> | undefined;
  const change = (): Record<string, unknown> => {
    next ??= { ...object };
    return next;
  };
  const { properties = {} } = schema;
  for (const [name, property] of Object.entries(properties)) {
    const initial = property.default ?? undefined;
    const isMissing = !Object.hasOwn(object, name) || object[name] === undefined || isBareNull(property, object[name]);
    if (initial !== undefined && isMissing) change()[name] = defaultOf(property);
  }
  for (const name of Object.keys(next ?? object)) {
    const given = (next ?? object)[name];
    const part = fieldOf(schema, name);
    if (part === undefined) continue;
    const value = isBareNull(part, given) ? defaultOf(part) : given;
    const completed = defaultedValue(part, value);
    if (completed === undefined) delete change()[name];
    else if (completed !== given) change()[name] = completed;
  }
  return next ?? object;
}

function defaultOf(schema: CustomSchema): unknown {
  const given = schema.default ?? undefined;
  return typeof given === 'object' ? prunedDefault(schema).value : given;
}

function isBareNull({ nullable }: CustomSchema, value: unknown): boolean {
  return value === null && nullable !== true;
}
