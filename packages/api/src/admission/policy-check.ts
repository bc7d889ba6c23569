import type { ParamKind } from '../admissionregistration/v1/parameters.ts';
import type { MatchCondition } from '../admissionregistration/v1/rule.ts';
import type { AuditAnnotation, Validation, Variable } from '../admissionregistration/v1/validating-admission-policy.ts';
import { type CelType, dynType } from '../cel/check/cel-type.ts';
import type { FaultList } from '../errors/fault-list.ts';
import { checkQualifiedName } from '../text/name-format.ts';
import { checkExpressionField, checkMatchConditions } from './condition-check.ts';
import { policyVariables } from './expression-types.ts';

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
  faults: FaultList,
): Readonly<Record<string, CelType>> {
  const { auditAnnotations = [], matchConditions = [], paramKind, validations = [], variables = [] } = policy;
  checkMatchConditions(matchConditions, faults, { hasParams: paramKind !== undefined, isPolicy: true });
  const known = checkVariables(variables, paramKind !== undefined, faults);
  for (const [index, validation] of validations.entries())
    faults.within('validations', () => faults.within(index, () => checkValidation(validation, known, faults)));
  if (auditAnnotations.length > auditAnnotationsMax)
    faults.tooMany('auditAnnotations', auditAnnotations.length, auditAnnotationsMax);
  const keys = new Set<string>();
  for (const [index, { key, valueExpression }] of auditAnnotations.entries())
    faults.within('auditAnnotations', () =>
      faults.within(index, () => {
        const fault = checkQualifiedName(key);
        if (fault !== undefined) faults.invalid('key', key, fault);
        if (keys.has(key)) faults.duplicate('key', key);
        keys.add(key);
        checkExpressionField(
          'valueExpression',
          valueExpression,
          { variables: known, types: ['string', 'null_type'] },
          faults,
        );
      }),
    );
  return known;
}

/** Each variable can refer to the variables before it. */
function checkVariables(
  variables: readonly Variable[],
  hasParams: boolean,
  faults: FaultList,
): Readonly<Record<string, CelType>> {
  const fields = new Map<string, CelType>();
  const known = (): Readonly<Record<string, CelType>> => ({
    ...policyVariables,
    ...(hasParams ? { params: dynType } : {}),
    variables: variablesType(fields),
  });
  for (const [index, { expression, name }] of variables.entries())
    faults.within('variables', () =>
      faults.within(index, () => {
        if (!/^[a-zA-Z_][a-zA-Z0-9_]*$/.test(name)) faults.invalid('name', name, 'name is not a valid CEL identifier');
        if (fields.has(name)) faults.duplicate('name', name);
        fields.set(name, checkExpressionField('expression', expression, { variables: known() }, faults));
      }),
    );
  return known();
}

export function variablesType(fields: ReadonlyMap<string, CelType>): CelType {
  return { kind: 'object', name: 'kubernetes.variables', fields: new Map(fields) };
}

function checkValidation(
  { expression, message, messageExpression = '' }: Validation,
  variables: Readonly<Record<string, CelType>>,
  faults: FaultList,
): void {
  checkExpressionField('expression', expression, { variables, types: ['bool'] }, faults);
  if (message?.trim() === '') faults.invalid('message', message, 'message must be non-empty if specified');
  if (message?.trim().includes('\n') === true)
    faults.invalid('message', message, 'message must not contain line breaks');
  if (expression.trim().includes('\n') && message === undefined)
    faults.required('message', 'message must be specified if expression contains line breaks');
  const { authorizer: _, 'authorizer.requestResource': __, ...others } = variables;
  if (messageExpression.trim() !== '')
    checkExpressionField('messageExpression', messageExpression, { variables: others, types: ['string'] }, faults);
}
