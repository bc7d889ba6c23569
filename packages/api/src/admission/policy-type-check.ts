import { compileAdmissionExpression, policyVariables } from '../admissionregistration/expression-types.ts';
import { variablesType } from '../admissionregistration/v1/policy-check.ts';
import type { NamedRuleWithOperations } from '../admissionregistration/v1/rule.ts';
import type {
  ExpressionWarning,
  ValidatingAdmissionPolicy,
  ValidatingAdmissionPolicySpec,
} from '../admissionregistration/v1/validating-admission-policy.ts';
import type { CustomResourceDefinition } from '../apiextensions/v1/custom-resource-definition.ts';
import { type CelType, dynType } from '../cel/check/cel-type.ts';
import { ExpressionError } from '../cel/syntax/expression-error.ts';
import { kinds } from '../kinds.ts';
import { type ExpressionObject, expressionObject } from './object-types.ts';

/** The maximum number of kinds against which a policy is type-checked. */
const kindsMax = 10;

/**
 * Type-checks expressions against the kinds that the policy matches, for example to find a misspelt field. Errors are
 * only warnings, because a policy can match several kinds. Kinds matched by `*` are skipped.
 */
export function policyTypeWarnings(
  { spec = {} }: Pick<ValidatingAdmissionPolicy, 'spec'>,
  definitions: readonly CustomResourceDefinition[],
): readonly ExpressionWarning[] {
  const objects = matchedKinds(spec.matchConstraints?.resourceRules ?? [], definitions);
  const scopes = objects.map((object) => ({ object, variables: variablesFor(object, spec) }));
  const check = (fieldRef: string, expression = ''): readonly ExpressionWarning[] => {
    if (expression.trim() === '') return [];
    const errors = scopes.flatMap(({ object, variables }) => {
      const error = errorOf(expression, variables);
      return error === undefined ? [] : [`${object.name}: ${error}`];
    });
    return errors.length === 0 ? [] : [{ fieldRef, warning: errors.join('\n') }];
  };
  return (spec.validations ?? []).flatMap(({ expression, messageExpression }, index) => [
    ...check(`spec.validations[${index}].expression`, expression),
    ...check(`spec.validations[${index}].messageExpression`, messageExpression),
  ]);
}

function matchedKinds(
  rules: readonly NamedRuleWithOperations[],
  definitions: readonly CustomResourceDefinition[],
): readonly ExpressionObject[] {
  const served = Map.groupBy(
    [
      ...kinds.map(({ group, plural, version }) => ({ group, version, resource: plural })),
      ...definitions.flatMap(({ spec: { group, names, versions } }) =>
        versions.map(({ name }) => ({ group, version: name, resource: names.plural })),
      ),
    ],
    ({ resource }) => resource,
  );
  const matched = rules.flatMap(({ apiGroups, apiVersions, resources = [] }) => {
    const [groups, versions] = [new Set(apiGroups), new Set(apiVersions)];
    return resources
      .flatMap((resource) => served.get(resource) ?? [])
      .filter(({ group, version }) => groups.has(group) && versions.has(version));
  });
  return [...new Set(matched)].slice(0, kindsMax).flatMap((each) => expressionObject(each, definitions) ?? []);
}

function variablesFor(
  { type }: ExpressionObject,
  { paramKind, variables = [] }: ValidatingAdmissionPolicySpec,
): Readonly<Record<string, CelType>> {
  const known = {
    ...policyVariables,
    object: type,
    oldObject: type,
    ...(paramKind === undefined ? {} : { params: dynType }),
  };
  const types = new Map<string, CelType>();
  for (const { expression, name } of variables) {
    const visible = { ...known, variables: variablesType(types) };
    types.set(
      name,
      errorOf(expression, visible) === undefined ? compileAdmissionExpression(expression, visible).type : dynType,
    );
  }
  return { ...known, variables: variablesType(types) };
}

function errorOf(expression: string, variables: Readonly<Record<string, CelType>>): string | undefined {
  try {
    compileAdmissionExpression(expression, variables);
    return undefined;
  } catch (error) {
    if (error instanceof ExpressionError) return error.message;
    throw error;
  }
}
