import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { required } from '../../schema/field.ts';
import { int64, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type MatchResources, matchResources } from './match-resources.ts';
import { type ParamKind, paramKind, paramKindText } from './parameters.ts';
import { checkPolicyExpressions } from './policy-check.ts';
import { type MatchCondition, matchCondition } from './rule.ts';

export interface Variable {
  readonly name: string;
  readonly expression: string;
}

export const variable: Message<Variable> = message({
  name: 'admissionregistration.v1.Variable',
  description: 'A named value that later expressions can use as variables.NAME.',
  atomic: true,
  fields: {
    name: required(text(1, 'The name of the variable.')),
    expression: required(text(2, 'A CEL expression that computes the value.')),
  },
});

export interface Validation {
  readonly expression: string;
  readonly message?: string;
  readonly reason?: string;
  readonly messageExpression?: string;
}

const validation: Message<Validation> = message({
  name: 'admissionregistration.v1.Validation',
  description: 'A condition that objects must meet.',
  fields: {
    expression: required(text(1, 'A CEL expression that must be true for the request to be valid.')),
    message: text(2, 'The message to return if the validation fails.'),
    reason: text(3, 'The status reason to return if the request is denied.', {
      keepZero: true,
      values: ['Forbidden', 'Invalid', 'RequestEntityTooLarge', 'Unauthorized'],
    }),
    messageExpression: text(4, 'A CEL expression that computes the failure message.'),
  },
});

export interface AuditAnnotation {
  readonly key: string;
  readonly valueExpression: string;
}

const auditAnnotation: Message<AuditAnnotation> = message({
  name: 'admissionregistration.v1.AuditAnnotation',
  description: 'An annotation that the policy adds to the audit event of a request.',
  fields: {
    key: required(text(1, 'The annotation key. It is prefixed with the name of the policy.')),
    valueExpression: required(text(2, 'A CEL expression that returns a string, or null to add no annotation.')),
  },
});

export interface ValidatingAdmissionPolicySpec {
  readonly paramKind?: ParamKind;
  readonly matchConstraints?: MatchResources;
  readonly validations?: readonly Validation[];
  readonly failurePolicy?: string;
  readonly auditAnnotations?: readonly AuditAnnotation[];
  readonly matchConditions?: readonly MatchCondition[];
  readonly variables?: readonly Variable[];
}

const validatingAdmissionPolicySpec: Message<ValidatingAdmissionPolicySpec> = message({
  name: 'admissionregistration.v1.ValidatingAdmissionPolicySpec',
  description: 'The requests that the policy matches and the validations that it applies.',
  fields: {
    paramKind: nested(1, 'The kind of the parameter objects, which expressions read as params.', paramKind),
    matchConstraints: nested(2, 'The requests that the policy applies to.', matchResources),
    validations: list(3, 'The conditions that matched requests must meet.', validation, atomicList),
    failurePolicy: text(4, 'Whether an expression error fails the validation or is ignored.', {
      keepZero: true,
      default: 'Fail',
      values: ['Fail', 'Ignore'],
    }),
    auditAnnotations: list(5, 'Annotations to add to the audit event of the request.', auditAnnotation, atomicList),
    matchConditions: list(
      6,
      'CEL conditions that must all be true for the policy to apply.',
      matchCondition,
      mergedBy('name'),
    ),
    variables: list(7, 'Named values that other expressions can reuse.', variable, mergedBy('name')),
  },
  check: checkSpec,
});

export interface ExpressionWarning {
  readonly fieldRef: string;
  readonly warning: string;
}

const expressionWarning: Message<ExpressionWarning> = message({
  name: 'admissionregistration.v1.ExpressionWarning',
  description: 'A type-checking warning for an expression.',
  fields: {
    fieldRef: required(text(2, 'The path of the field that contains the expression.')),
    warning: required(text(3, 'The type errors, listed by kind.')),
  },
});

export interface TypeChecking {
  readonly expressionWarnings?: readonly ExpressionWarning[];
}

const typeChecking: Message<TypeChecking> = message({
  name: 'admissionregistration.v1.TypeChecking',
  description: 'The result of type-checking the expressions against the kinds that the policy matches.',
  fields: { expressionWarnings: list(1, 'The type-checking warnings.', expressionWarning, atomicList) },
});

export interface ValidatingAdmissionPolicyStatus {
  readonly observedGeneration?: Int64;
  readonly typeChecking?: TypeChecking;
  readonly conditions?: readonly Condition[];
}

const validatingAdmissionPolicyStatus: Message<ValidatingAdmissionPolicyStatus> = message({
  name: 'admissionregistration.v1.ValidatingAdmissionPolicyStatus',
  description: 'The observed state of the policy.',
  fields: {
    observedGeneration: int64(1, 'The generation that this status describes.', { min: 0 }),
    typeChecking: nested(2, 'The result of type-checking the expressions.', typeChecking),
    conditions: list(3, 'The current conditions of the policy.', condition, { listType: 'map', mapKeys: ['type'] }),
  },
});

export interface ValidatingAdmissionPolicy extends ApiObject {
  readonly spec?: ValidatingAdmissionPolicySpec;
  readonly status?: ValidatingAdmissionPolicyStatus;
}

const validatingAdmissionPolicyMessage: Message<ValidatingAdmissionPolicy> = message({
  name: 'admissionregistration.v1.ValidatingAdmissionPolicy',
  description: 'Validates requests with CEL expressions. Takes effect through a binding.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The matched requests and the validations.', validatingAdmissionPolicySpec),
    status: nested(3, 'The observed state of the policy.', validatingAdmissionPolicyStatus),
  },
});

function checkSpec(spec: ValidatingAdmissionPolicySpec, errors: FieldErrorList): void {
  const { auditAnnotations = [], matchConstraints, validations = [] } = spec;
  if (matchConstraints === undefined) errors.required('matchConstraints');
  else if ((matchConstraints.resourceRules ?? []).length === 0) errors.required('matchConstraints.resourceRules');
  if (validations.length + auditAnnotations.length === 0)
    errors.required('validations', 'validations or auditAnnotations must be specified');
  checkPolicyExpressions(spec, errors);
}

export const validatingAdmissionPolicy: Kind<ValidatingAdmissionPolicy> = kind({
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  kind: 'ValidatingAdmissionPolicy',
  plural: 'validatingadmissionpolicies',
  singular: 'validatingadmissionpolicy',
  categories: ['api-extensions'],
  namespaced: false,
  message: validatingAdmissionPolicyMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameError: checkDnsSubdomain,
  checkCreate: ({ spec }, errors) => {
    if (spec === undefined) errors.required('spec');
  },
  checkUpdate: ({ spec }, _old, errors) => {
    if (spec === undefined) errors.required('spec');
  },
  specChanged: specDiffers,
  columns: [
    nameColumn,
    numberColumn('Validations', 'The number of validations.', ({ spec }) => spec?.validations?.length ?? 0),
    textColumn('ParamKind', 'The kind of the parameter objects.', ({ spec }) => paramKindText(spec?.paramKind)),
    ageColumn,
  ],
});
