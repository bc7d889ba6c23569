import type { FaultList } from '../errors/fault-list.ts';
import { isJsonObject } from '../patch/patch-error.ts';
import { type CustomSchema, fieldOf } from './custom-schema.ts';

/** Calls `check` for each list and object that a schema describes, with `faults` at its path. */
export function checkNested(
  schema: CustomSchema | undefined,
  value: unknown,
  faults: FaultList,
  check: (schema: CustomSchema, value: object, faults: FaultList) => void,
): void {
  if (schema === undefined || typeof value !== 'object' || value === null) return;
  check(schema, value, faults);
  if (Array.isArray(value))
    for (const [index, item] of value.entries())
      faults.within(index, () => checkNested(schema.items, item, faults, check));
  else if (isJsonObject(value))
    for (const [name, part] of Object.entries(value))
      if (typeof part === 'object') faults.within(name, () => checkNested(fieldOf(schema, name), part, faults, check));
}
