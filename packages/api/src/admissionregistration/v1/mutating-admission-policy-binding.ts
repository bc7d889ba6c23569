import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type MatchResources, matchResources } from './match-resources.ts';
import { type ParamRef, paramRef, paramRefText } from './parameters.ts';

export interface MutatingAdmissionPolicyBindingSpec {
  readonly policyName: string;
  readonly paramRef?: ParamRef;
  readonly matchResources?: MatchResources;
}

const mutatingAdmissionPolicyBindingSpec: Message<MutatingAdmissionPolicyBindingSpec> = message({
  name: 'admissionregistration.v1.MutatingAdmissionPolicyBindingSpec',
  description: 'The policy to bind, its parameters and its scope.',
  fields: {
    policyName: required(text(1, 'The name of the MutatingAdmissionPolicy to bind.')),
    paramRef: nested(2, 'Selects the parameter objects for the policy.', paramRef),
    matchResources: nested(3, 'Narrows the set of requests that the policy matches.', matchResources),
  },
});

export interface MutatingAdmissionPolicyBinding extends ApiObject {
  readonly spec?: MutatingAdmissionPolicyBindingSpec;
}

const mutatingAdmissionPolicyBindingMessage: Message<MutatingAdmissionPolicyBinding> = message({
  name: 'admissionregistration.v1.MutatingAdmissionPolicyBinding',
  description: 'Activates a MutatingAdmissionPolicy for a set of requests.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The policy to bind, its parameters and its scope.', mutatingAdmissionPolicyBindingSpec),
  },
});

export const mutatingAdmissionPolicyBinding: Kind<MutatingAdmissionPolicyBinding> = kind({
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  kind: 'MutatingAdmissionPolicyBinding',
  plural: 'mutatingadmissionpolicybindings',
  singular: 'mutatingadmissionpolicybinding',
  categories: ['api-extensions'],
  namespaced: false,
  message: mutatingAdmissionPolicyBindingMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkDnsSubdomain,
  checkCreate: ({ spec }, errors) => {
    if (spec === undefined) errors.required('spec');
  },
  specChanged: specDiffers,
  columns: [
    nameColumn,
    textColumn('PolicyName', 'The name of the bound policy.', ({ spec }) => orNone(spec?.policyName)),
    textColumn('ParamRef', 'The parameter object of the policy.', ({ spec }) => paramRefText(spec?.paramRef)),
    ageColumn,
  ],
});
