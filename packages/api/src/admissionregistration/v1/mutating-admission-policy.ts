import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { list, nested, text } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type MatchResources, matchResources } from './match-resources.ts';
import { checkMutations } from './mutation-check.ts';
import { type ParamKind, paramKind, paramKindText } from './parameters.ts';
import { checkPolicyExpressions } from './policy-check.ts';
import { type MatchCondition, matchCondition } from './rule.ts';
import { type Variable, variable } from './validating-admission-policy.ts';

interface PatchExpression {
  readonly expression?: string;
}

const applyConfiguration: Message<PatchExpression> = message({
  name: 'admissionregistration.v1.ApplyConfiguration',
  description: 'A mutation that merges fields into the object.',
  fields: {
    expression: text(
      1,
      'A CEL expression that returns the fields to merge, such as Object{spec: Object.spec{replicas: 3}}.',
    ),
  },
});

const jsonPatch: Message<PatchExpression> = message({
  name: 'admissionregistration.v1.JSONPatch',
  description: 'A mutation that applies a JSON patch to the object.',
  fields: { expression: text(1, 'A CEL expression that returns a list of JSONPatch{op, path, value}.') },
});

export interface Mutation {
  readonly patchType: string;
  readonly applyConfiguration?: PatchExpression;
  readonly jsonPatch?: PatchExpression;
}

const mutation: Message<Mutation> = message({
  name: 'admissionregistration.v1.Mutation',
  description: 'A change that a policy makes to an object.',
  fields: {
    patchType: required(text(2, 'The type of the mutation.', { values: ['ApplyConfiguration', 'JSONPatch'] })),
    applyConfiguration: nested(3, 'The fields to merge, if patchType is ApplyConfiguration.', applyConfiguration),
    jsonPatch: nested(4, 'The patch to apply, if patchType is JSONPatch.', jsonPatch),
  },
});

export interface MutatingAdmissionPolicySpec {
  readonly paramKind?: ParamKind;
  readonly matchConstraints?: MatchResources;
  readonly variables?: readonly Variable[];
  readonly mutations?: readonly Mutation[];
  readonly failurePolicy?: string;
  readonly matchConditions?: readonly MatchCondition[];
  readonly reinvocationPolicy?: string;
}

const mutatingAdmissionPolicySpec: Message<MutatingAdmissionPolicySpec> = message({
  name: 'admissionregistration.v1.MutatingAdmissionPolicySpec',
  description: 'The requests that the policy matches and the mutations that it applies.',
  fields: {
    paramKind: nested(1, 'The kind of the parameter objects, which expressions read as params.', paramKind),
    matchConstraints: nested(2, 'The requests that the policy applies to.', matchResources),
    variables: list(3, 'Named values that other expressions can reuse.', variable, atomicList),
    mutations: list(4, 'The mutations, applied in order.', mutation, atomicList),
    failurePolicy: text(5, 'Whether an expression error denies the request or is ignored.', {
      keepZero: true,
      default: 'Fail',
      values: ['Fail', 'Ignore'],
    }),
    matchConditions: list(
      6,
      'CEL conditions that must all be true for the policy to apply.',
      matchCondition,
      mergedBy('name'),
    ),
    reinvocationPolicy: text(7, 'Whether the policy runs again if a later admission step changes the object.', {
      values: ['IfNeeded', 'Never'],
    }),
  },
  check: checkSpec,
});

export interface MutatingAdmissionPolicy extends ApiObject {
  readonly spec?: MutatingAdmissionPolicySpec;
}

const mutatingAdmissionPolicyMessage: Message<MutatingAdmissionPolicy> = message({
  name: 'admissionregistration.v1.MutatingAdmissionPolicy',
  description: 'Mutates objects with CEL expressions before they are stored. Takes effect through a binding.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The matched requests and the mutations.', mutatingAdmissionPolicySpec),
  },
});

function checkSpec(spec: MutatingAdmissionPolicySpec, errors: FieldErrorList): void {
  const { matchConstraints, mutations = [], reinvocationPolicy } = spec;
  const rules = matchConstraints?.resourceRules ?? [];
  if (matchConstraints === undefined) errors.required('matchConstraints');
  else if (rules.length === 0) errors.required('matchConstraints.resourceRules');
  if (rules.some(({ operations = [] }) => operations.includes('DELETE')))
    errors.invalid('matchConstraints.resourceRules', 'DELETE', 'a mutating policy cannot match DELETE operations');
  if (reinvocationPolicy === undefined) errors.required('reinvocationPolicy');
  if (mutations.length === 0) errors.required('mutations', 'mutations must contain at least one item');
  checkMutations(mutations, checkPolicyExpressions(spec, errors), errors);
}

export const mutatingAdmissionPolicy: Kind<MutatingAdmissionPolicy> = kind({
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  kind: 'MutatingAdmissionPolicy',
  plural: 'mutatingadmissionpolicies',
  singular: 'mutatingadmissionpolicy',
  categories: ['api-extensions'],
  namespaced: false,
  message: mutatingAdmissionPolicyMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkDnsSubdomain,
  checkCreate: ({ spec }, errors) => {
    if (spec === undefined) errors.required('spec');
  },
  specChanged: specDiffers,
  columns: [
    nameColumn,
    numberColumn('Mutations', 'The number of mutations.', ({ spec }) => spec?.mutations?.length ?? 0),
    textColumn('ParamKind', 'The kind of the parameter objects.', ({ spec }) => paramKindText(spec?.paramKind)),
    ageColumn,
  ],
});
