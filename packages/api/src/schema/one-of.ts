import type { FieldErrorList } from '../errors/field-error-list.ts';

/**
 * Of alternatives that exclude each other, the first that is present counts, and each further one is reported as a whole.
 * Returns the name of the first.
 */
export function firstAlternative<Name extends string>(
  value: { readonly [Key in NoInfer<Name>]?: unknown },
  names: readonly Name[],
  rule: string,
  errors: FieldErrorList,
): Name | undefined {
  const [first, ...others] = names.filter((name) => value[name] !== undefined);
  for (const name of others) {
    errors.discard(name);
    errors.forbidden(name, rule);
  }
  return first;
}
