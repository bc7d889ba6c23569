import { type CelType, dynType } from '../../cel/check/cel-type.ts';
import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { checkQualifiedName } from '../../text/name-format.ts';
import { policyVariables } from '../expression-types.ts';
import { checkExpressionField, checkMatchConditions } from './condition-check.ts';
import type { ParamKind } from './parameters.ts';
import type { MatchCondition } from './rule.ts';
import type { AuditAnnotation, Validation, Variable } from './validating-admission-policy.ts';

/** The maximum number of audit annotations of a policy. */
const auditAnnotationsMax = 20;

interface PolicyExpressions {
  readonly paramKind?: ParamKind;
  readonly matchConditions?: readonly MatchCondition[];
  readonly variables?: readonly Variable[];
  readonly validations?: readonly Validation[];
  readonly auditAnnotations?: readonly AuditAnnotation[];
}

/** Validates that the expressions compile. Returns the CEL variables available to all but the match conditions. */
export function checkPolicyExpressions(
  policy: PolicyExpressions,
  errors: FieldErrorList,
): Readonly<Record<string, CelType>> {
  const { auditAnnotations = [], matchConditions = [], paramKind, validations = [], variables = [] } = policy;
  checkMatchConditions(matchConditions, errors, { hasParams: paramKind !== undefined, isPolicy: true });
  const known = checkVariables(variables, paramKind !== undefined, errors);
  for (const [index, validation] of validations.entries())
    errors.within('validations', () => errors.within(index, () => checkValidation(validation, known, errors)));
  if (auditAnnotations.length > auditAnnotationsMax)
    errors.tooMany('auditAnnotations', auditAnnotations.length, auditAnnotationsMax);
  const keys = new Set<string>();
  for (const [index, { key, valueExpression }] of auditAnnotations.entries())
    errors.within('auditAnnotations', () =>
      errors.within(index, () => {
        const error = checkQualifiedName(key);
        if (error !== undefined) errors.invalid('key', key, error);
        if (keys.has(key)) errors.duplicate('key', key);
        keys.add(key);
        checkExpressionField(
          'valueExpression',
          valueExpression,
          { variables: known, types: ['string', 'null_type'] },
          errors,
        );
      }),
    );
  return known;
}

/** Each variable can refer to the variables before it. */
function checkVariables(
  variables: readonly Variable[],
  hasParams: boolean,
  errors: FieldErrorList,
): Readonly<Record<string, CelType>> {
  const fields = new Map<string, CelType>();
  const known = (): Readonly<Record<string, CelType>> => ({
    ...policyVariables,
    ...(hasParams ? { params: dynType } : {}),
    variables: variablesType(fields),
  });
  for (const [index, { expression, name }] of variables.entries())
    errors.within('variables', () =>
      errors.within(index, () => {
        if (!/^[a-zA-Z_][a-zA-Z0-9_]*$/.test(name)) errors.invalid('name', name, 'name is not a valid CEL identifier');
        if (fields.has(name)) errors.duplicate('name', name);
        fields.set(name, checkExpressionField('expression', expression, { variables: known() }, errors));
      }),
    );
  return known();
}

/** The map is not copied, so check an expression before adding the next variable. */
export function variablesType(fields: ReadonlyMap<string, CelType>): CelType {
  return { kind: 'object', name: 'kubernetes.variables', fields };
}

function checkValidation(
  { expression, message, messageExpression = '' }: Validation,
  variables: Readonly<Record<string, CelType>>,
  errors: FieldErrorList,
): void {
  checkExpressionField('expression', expression, { variables, types: ['bool'] }, errors);
  if (message?.trim() === '') errors.invalid('message', message, 'message must be non-empty if specified');
  if (message?.trim().includes('\n') === true)
    errors.invalid('message', message, 'message must not contain line breaks');
  if (expression.trim().includes('\n') && message === undefined)
    errors.required('message', 'message must be specified if expression contains line breaks');
  const { authorizer: _, 'authorizer.requestResource': __, ...others } = variables;
  if (messageExpression.trim() !== '')
    checkExpressionField('messageExpression', messageExpression, { variables: others, types: ['string'] }, errors);
}
