import { type CelType, dynType, typeText } from '../../cel/check/cel-type.ts';
import { ExpressionError } from '../../cel/syntax/expression-error.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkQualifiedName } from '../../text/name-format.ts';
import { compileAdmissionExpression, conditionVariables, policyVariables } from '../expression-types.ts';
import type { MatchCondition } from './rule.ts';

/** The maximum number of match conditions of a webhook or policy. */
const matchConditionsMax = 64;

/** Validates match conditions. Those of policies can also use `params` and `namespaceObject`. */
export function checkMatchConditions(
  conditions: readonly MatchCondition[],
  errors: FieldErrorList,
  { hasParams, isPolicy = false }: { readonly hasParams: boolean; readonly isPolicy?: boolean },
): void {
  if (conditions.length > matchConditionsMax) errors.tooMany('matchConditions', conditions.length, matchConditionsMax);
  const variables = { ...(isPolicy ? policyVariables : conditionVariables), ...(hasParams ? { params: dynType } : {}) };
  const names = new Set<string>();
  for (const [index, { expression, name }] of conditions.entries())
    errors.within('matchConditions', () =>
      errors.within(index, () => {
        const error = checkQualifiedName(name);
        if (error !== undefined) errors.invalid('name', name, error);
        if (names.has(name)) errors.duplicate('name', name);
        names.add(name);
        checkExpressionField('expression', expression, { variables, types: ['bool'] }, errors);
      }),
    );
}

/** Validates that an expression compiles and has one of the expected types. Returns its type. */
export function checkExpressionField(
  field: string,
  expression: string,
  { types, variables }: { readonly variables: Readonly<Record<string, CelType>>; readonly types?: readonly string[] },
  errors: FieldErrorList,
): CelType {
  if (expression.trim() === '') {
    errors.required(field);
    return dynType;
  }
  try {
    const { type } = compileAdmissionExpression(expression, variables);
    if (types !== undefined && type.kind !== 'dyn' && !types.includes(type.kind))
      errors.invalid(field, expression, `must evaluate to ${types.join(' or ')}, but is ${typeText(type)}`);
    return type;
  } catch (error) {
    if (!(error instanceof ExpressionError)) throw error;
    errors.invalid(field, expression, `compilation failed: ${error.message}`);
    return dynType;
  }
}
