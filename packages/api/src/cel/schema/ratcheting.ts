import { isJsonObject } from '../../patch/patch-error.ts';
import { deepEqual } from '../../schema/deep-equal.ts';
import { type RuleSchema, valueSchema } from './rule-schema.ts';

/** The fields by which the items of a list are told apart; none where only whole items are. */
export function listKeys(schema: RuleSchema): readonly string[] {
  return schema['x-kubernetes-list-type'] === 'map' ? (schema['x-kubernetes-list-map-keys'] ?? []) : [];
}

/** Of a whole object, as in Kubernetes, these count as new in every update: a conversion may have set them. */
export const typeFields: readonly string[] = ['apiVersion', 'kind'];

/** Finds what an item replaces: the first of `before` with the same keys. Without keys, or with keys that are no scalars, it replaces nothing. */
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
 * Whether an update leaves a value alone, so that it may keep its faults. As in Kubernetes, the order of a list with keys does not count, and a field
 * without a schema always counts as changed.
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
