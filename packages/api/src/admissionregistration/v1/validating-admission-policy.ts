import { checkPolicyExpressions } from '../../admission/policy-check.ts';
import type { FaultList } from '../../errors/fault-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import { type Condition, condition } from '../../meta/v1/condition.ts';
import { required } from '../../schema/field.ts';
import { int64, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-facts.ts';
import type { Int64 } from '../../schema/int64.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type MatchResources, matchResources } from './match-resources.ts';
import { type ParamKind, paramKind, paramKindText } from './parameters.ts';
import { type MatchCondition, matchCondition } from './rule.ts';

export interface Variable {
  readonly name: string;
  readonly expression: string;
}

export const variable: Message<Variable> = message({
  name: 'admissionregistration.v1.Variable',
  description: 'A value that later expressions know as variables.NAME.',
  atomic: true,
  fields: {
    name: required(text(1, 'Its name.')),
    expression: required(text(2, 'A CEL expression that gives the value.')),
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
    expression: required(text(1, 'A CEL expression that is true for what is allowed.')),
    message: text(2, 'What is told when it is not.'),
    reason: text(3, 'The reason of the refusal.', {
      keepZero: true,
      values: ['Forbidden', 'Invalid', 'RequestEntityTooLarge', 'Unauthorized'],
    }),
    messageExpression: text(4, 'A CEL expression that makes the message.'),
  },
});

export interface AuditAnnotation {
  readonly key: string;
  readonly valueExpression: string;
}

const auditAnnotation: Message<AuditAnnotation> = message({
  name: 'admissionregistration.v1.AuditAnnotation',
  description: 'A note for the log of requests.',
  fields: {
    key: required(text(1, 'The key, which follows the name of the policy.')),
    valueExpression: required(text(2, 'A CEL expression that gives a text, or null for no note.')),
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
  description: 'What is allowed.',
  fields: {
    paramKind: nested(1, 'The kind of objects with settings.', paramKind),
    matchConstraints: nested(2, 'Requests that it is about.', matchResources),
    validations: list(3, 'Conditions that must hold.', validation, atomicList),
    failurePolicy: text(4, 'What happens when an expression fails.', {
      keepZero: true,
      default: 'Fail',
      values: ['Fail', 'Ignore'],
    }),
    auditAnnotations: list(5, 'Notes for the log of requests.', auditAnnotation, atomicList),
    matchConditions: list(6, 'Further conditions for being asked.', matchCondition, mergedBy('name')),
    variables: list(7, 'Values that several expressions need.', variable, mergedBy('name')),
  },
  check: checkSpec,
});

export interface ExpressionWarning {
  readonly fieldRef: string;
  readonly warning: string;
}

const expressionWarning: Message<ExpressionWarning> = message({
  name: 'admissionregistration.v1.ExpressionWarning',
  description: 'What is odd about an expression.',
  fields: {
    fieldRef: required(text(2, 'The field that holds it.')),
    warning: required(text(3, 'What does not fit, for each kind of object.')),
  },
});

export interface TypeChecking {
  readonly expressionWarnings?: readonly ExpressionWarning[];
}

const typeChecking: Message<TypeChecking> = message({
  name: 'admissionregistration.v1.TypeChecking',
  description: 'Expressions held against the kinds that the policy is about.',
  fields: { expressionWarnings: list(1, 'What does not fit.', expressionWarning, atomicList) },
});

export interface ValidatingAdmissionPolicyStatus {
  readonly observedGeneration?: Int64;
  readonly typeChecking?: TypeChecking;
  readonly conditions?: readonly Condition[];
}

const validatingAdmissionPolicyStatus: Message<ValidatingAdmissionPolicyStatus> = message({
  name: 'admissionregistration.v1.ValidatingAdmissionPolicyStatus',
  description: 'What was found out about the policy.',
  fields: {
    observedGeneration: int64(1, 'Generation that this status is about.', { min: 0 }),
    typeChecking: nested(2, 'Expressions that do not fit the objects.', typeChecking),
    conditions: list(3, 'Observations.', condition, { listType: 'map', mapKeys: ['type'] }),
  },
});

export interface ValidatingAdmissionPolicy extends ApiObject {
  readonly spec?: ValidatingAdmissionPolicySpec;
  readonly status?: ValidatingAdmissionPolicyStatus;
}

const validatingAdmissionPolicyMessage: Message<ValidatingAdmissionPolicy> = message({
  name: 'admissionregistration.v1.ValidatingAdmissionPolicy',
  description: 'Conditions in CEL that objects must meet, where a binding says so.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'What is allowed.', validatingAdmissionPolicySpec),
    status: nested(3, 'What was found out about the policy.', validatingAdmissionPolicyStatus),
  },
});

function checkSpec(spec: ValidatingAdmissionPolicySpec, faults: FaultList): void {
  const { auditAnnotations = [], matchConstraints, validations = [] } = spec;
  if (matchConstraints === undefined) faults.required('matchConstraints');
  else if ((matchConstraints.resourceRules ?? []).length === 0) faults.required('matchConstraints.resourceRules');
  if (validations.length + auditAnnotations.length === 0)
    faults.required('validations', 'validations or auditAnnotations must be specified');
  checkPolicyExpressions(spec, faults);
}

export const validatingAdmissionPolicy: Kind<ValidatingAdmissionPolicy> = kind({
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  kind: 'ValidatingAdmissionPolicy',
  plural: 'validatingadmissionpolicies',
  singular: 'validatingadmissionpolicy',
  shortNames: [],
  categories: ['api-extensions'],
  namespaced: false,
  message: validatingAdmissionPolicyMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  nameFault: checkDnsSubdomain,
  checkCreate: ({ spec }, faults) => {
    if (spec === undefined) faults.required('spec');
  },
  checkUpdate: ({ spec }, _old, faults) => {
    if (spec === undefined) faults.required('spec');
  },
  specChanged: specDiffers,
  columns: [
    nameColumn,
    numberColumn('Validations', 'How many conditions it has.', ({ spec }) => spec?.validations?.length ?? 0),
    textColumn('ParamKind', 'The kind of objects with settings.', ({ spec }) => paramKindText(spec?.paramKind)),
    ageColumn,
  ],
  selectableFields: {},
});
