import { type CelType, typeText } from '../../cel/check/cel-type.ts';
import { ExpressionError } from '../../cel/syntax/expression-error.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { compileMutation } from '../mutation-expression.ts';
import type { Mutation } from './mutating-admission-policy.ts';

/** Validates that each mutation has an expression and that it compiles. */
export function checkMutations(
  mutations: readonly Mutation[],
  variables: Readonly<Record<string, CelType>>,
  errors: FieldErrorList,
): void {
  for (const [index, mutation] of mutations.entries())
    errors.within('mutations', () => errors.within(index, () => checkMutation(mutation, variables, errors)));
}

function checkMutation(mutation: Mutation, variables: Readonly<Record<string, CelType>>, errors: FieldErrorList): void {
  const { applyConfiguration, jsonPatch, patchType } = mutation;
  const [field, patch, other] =
    patchType === 'JSONPatch'
      ? (['jsonPatch', jsonPatch, applyConfiguration] as const)
      : (['applyConfiguration', applyConfiguration, jsonPatch] as const);
  if (other !== undefined)
    errors.forbidden(field === 'jsonPatch' ? 'applyConfiguration' : 'jsonPatch', `patchType is ${patchType}`);
  const expression = patch?.expression ?? '';
  if (expression.trim() === '') {
    errors.required(`${field}.expression`);
    return;
  }
  try {
    const { type } = compileMutation(patchType, expression, variables);
    const wanted = patchType === 'JSONPatch' ? 'list(JSONPatch)' : 'Object';
    if (type.kind !== 'dyn' && typeText(type) !== wanted && typeText(type) !== 'list(dyn)')
      errors.invalid(`${field}.expression`, expression, `must evaluate to ${wanted}, but is ${typeText(type)}`);
  } catch (error) {
    if (!(error instanceof ExpressionError)) throw error;
    errors.invalid(`${field}.expression`, expression, `compilation failed: ${error.message}`);
  }
}
