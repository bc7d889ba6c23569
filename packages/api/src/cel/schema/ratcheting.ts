import { isJsonObject } from '../../patch/patch-error.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { type RuleSchema, valueSchema } from './rule-schema.ts';

/** The key fields of a list of type `map`; empty for other lists. */
export function listKeys(schema: RuleSchema): readonly string[] {
  return schema['x-kubernetes-list-type'] === 'map' ? (schema['x-kubernetes-list-map-keys'] ?? []) : [];
}

/** As in Kubernetes, these root fields count as new in every update, because a conversion may have set them. */
export const typeFields: readonly string[] = ['apiVersion', 'kind'];

/**
 * Finds the old value of an item: the first item of `before` with the same keys. Items without scalar keys have none.
 */
export function earlierItems(schema: RuleSchema, before: readonly unknown[]): (item: unknown) => unknown {
  const keys = listKeys(schema);
  if (keys.length === 0 || before.length === 0) return () => undefined;
  const identity = (item: unknown): string | undefined => {
    const parts = keys.map((key) => (isJsonObject(item) ? item[key] : undefined));
    return parts.some((part) => part === undefined || typeof part === 'object') ? undefined : JSON.stringify(parts);
  };
  const known = new Map(before.toReversed().map((item) => [identity(item), item]));
  known.delete(undefined);
  return (item) => known.get(identity(item));
}

/**
 * Whether an update leaves a value unchanged, so that its existing errors are tolerated. As in Kubernetes, the order of
 * a keyed list is ignored, and a field without a schema always counts as changed.
 */
export function isUnchanged(schema: RuleSchema | undefined, value: unknown, before: unknown): boolean {
  if (schema === undefined || before === undefined) return false;
  if (Array.isArray(value) && Array.isArray(before) && listKeys(schema).length > 0) {
    const earlier = earlierItems(schema, before);
    return value.length === before.length && value.every((item) => isUnchanged(schema.items, item, earlier(item)));
  }
  if (!isJsonObject(value) || !isJsonObject(before)) return deepEqual(value, before);
  const { properties = {} } = schema;
  const names = Object.keys(value);
  return (
    names.length === Object.keys(before).length &&
    names.every((name) =>
      isUnchanged(Object.hasOwn(properties, name) ? properties[name] : valueSchema(schema), value[name], before[name]),
    )
  );
}
