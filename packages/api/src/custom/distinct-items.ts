import { listKeys } from '../cel/schema/ratcheting.ts';
import type { FieldErrorList } from '../errors/field-error-list.ts';
import { isJsonObject } from '../patch/patch-error.ts';
import { parseExactJson } from '../schema/int64.ts';
import { sortedJson } from '../schema/sorted-json.ts';
import type { CustomSchema } from './custom-schema.ts';
import { checkNested } from './nested-values.ts';

/**
 * Sets and keyed lists must have no duplicates. As in Kubernetes, the check is skipped if `before` had a duplicate
 * anywhere.
 */
export function checkDistinctItems(
  schema: CustomSchema,
  object: unknown,
  before: unknown,
  errors: FieldErrorList,
): void {
  const [now, earlier] = [errors.sibling(), errors.sibling()];
  checkNested(schema, object, now, checkList);
  if (now.errors.length === 0) return;
  checkNested(schema, before, earlier, checkList);
  if (earlier.errors.length === 0) errors.take(now);
}

/** The order of fields does not count. A key that is null differs from one that is missing. */
function itemIdentity(keys: readonly string[], item: unknown): string {
  const fields = isJsonObject(item) ? item : {};
  const identifying = keys.length === 0 ? item : Object.fromEntries(keys.map((key) => [key, fields[key]]));
  return sortedJson(identifying);
}

function checkList(schema: CustomSchema, items: object, errors: FieldErrorList): void {
  if (!Array.isArray(items) || (schema['x-kubernetes-list-type'] ?? 'atomic') === 'atomic') return;
  const keys = listKeys(schema);
  const seen = new Set<string>();
  for (const [index, item] of items.entries()) {
    if (keys.length > 0 && item !== null && !isJsonObject(item))
      errors.invalid(`[${index}]`, item, 'must be an object in a list with keys');
    const identity = itemIdentity(keys, item);
    if (seen.has(identity)) errors.duplicate(`[${index}]`, parseExactJson(identity));
    seen.add(identity);
  }
}
