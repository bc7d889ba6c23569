import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, orNone, textColumn } from '../../kind/table-column.ts';
import { required } from '../../schema/field.ts';
import { nested, text, texts } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsSubdomain } from '../../schema/text-formats.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { type MatchResources, matchResources } from './match-resources.ts';
import { type ParamRef, paramRef, paramRefText } from './parameters.ts';

export interface ValidatingAdmissionPolicyBindingSpec {
  readonly policyName: string;
  readonly paramRef?: ParamRef;
  readonly matchResources?: MatchResources;
  readonly validationActions: readonly string[];
}

const validatingAdmissionPolicyBindingSpec: Message<ValidatingAdmissionPolicyBindingSpec> = message({
  name: 'admissionregistration.v1.ValidatingAdmissionPolicyBindingSpec',
  description: 'The policy to bind, its parameters, its scope and the actions on failure.',
  fields: {
    policyName: required(text(1, 'The name of the ValidatingAdmissionPolicy to bind.', { format: dnsSubdomain })),
    paramRef: nested(2, 'Selects the parameter objects for the policy.', paramRef),
    matchResources: nested(3, 'Narrows the set of requests that the policy matches.', matchResources),
    validationActions: required(
      texts(4, 'Actions on a failed validation: Deny the request, Warn the client, or record it in the Audit log.', {
        listType: 'set',
        each: { values: ['Audit', 'Deny', 'Warn'] },
      }),
    ),
  },
  check({ validationActions }, errors) {
    if (validationActions.includes('Deny') && validationActions.includes('Warn'))
      errors.invalid(
        'validationActions',
        validationActions,
        'must not contain both Deny and Warn (repeating the same validation failure information in the API response and headers serves no purpose)',
      );
  },
});

export interface ValidatingAdmissionPolicyBinding extends ApiObject {
  readonly spec?: ValidatingAdmissionPolicyBindingSpec;
}

const validatingAdmissionPolicyBindingMessage: Message<ValidatingAdmissionPolicyBinding> = message({
  name: 'admissionregistration.v1.ValidatingAdmissionPolicyBinding',
  description: 'Activates a ValidatingAdmissionPolicy for a set of requests.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The policy to bind, its parameters and its scope.', validatingAdmissionPolicyBindingSpec),
  },
});

export const validatingAdmissionPolicyBinding: Kind<ValidatingAdmissionPolicyBinding> = kind({
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  kind: 'ValidatingAdmissionPolicyBinding',
  plural: 'validatingadmissionpolicybindings',
  singular: 'validatingadmissionpolicybinding',
  categories: ['api-extensions'],
  namespaced: false,
  message: validatingAdmissionPolicyBindingMessage,
  verbs: allVerbs,
  subresources: [],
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
    textColumn('PolicyName', 'The name of the bound policy.', ({ spec }) => orNone(spec?.policyName)),
    textColumn('ParamRef', 'The parameter object of the policy.', ({ spec }) => paramRefText(spec?.paramRef)),
    ageColumn,
  ],
});
