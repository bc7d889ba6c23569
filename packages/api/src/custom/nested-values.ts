import type { FieldErrorList } from '../errors/field-error-list.ts';
import { isJsonObject } from '../patch/patch-error.ts';
import { type CustomSchema, fieldOf } from './custom-schema.ts';

/** Calls `check` for each list and object that a schema describes, with `faults` at its path. */
export function checkNested(
  schema: CustomSchema | undefined,
  value: unknown,
  errors: FieldErrorList,
  check: (schema: CustomSchema, value: object, errors: FieldErrorList) => void,
): void {
  if (schema === undefined || typeof value !== 'object' || value === null) return;
  check(schema, value, errors);
  if (Array.isArray(value))
    value.forEach((item, index) => {
      if (typeof item === 'object') errors.within(index, () => checkNested(schema.items, item, errors, check));
    });
  else if (isJsonObject(value))
    for (const name of Object.keys(value))
      if (typeof value[name] === 'object')
        errors.within(name, () => checkNested(fieldOf(schema, name), value[name], errors, check));
}
