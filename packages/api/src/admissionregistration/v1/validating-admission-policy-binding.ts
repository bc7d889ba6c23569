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
  description: 'Where a policy holds, and what happens to what it does not allow.',
  fields: {
    policyName: required(text(1, 'The policy.', { format: dnsSubdomain })),
    paramRef: nested(2, 'Its settings.', paramRef),
    matchResources: nested(3, 'Only these of the requests that the policy is about.', matchResources),
    validationActions: required(
      texts(4, 'Deny refuses, Warn tells the client, Audit notes it in the log of requests.', {
        listType: 'set',
        each: { values: ['Audit', 'Deny', 'Warn'] },
      }),
    ),
  },
  check({ validationActions }, faults) {
    if (validationActions.includes('Deny') && validationActions.includes('Warn'))
      faults.invalid(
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
  description: 'Puts a policy in force.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'Where the policy holds.', validatingAdmissionPolicyBindingSpec),
  },
});

export const validatingAdmissionPolicyBinding: Kind<ValidatingAdmissionPolicyBinding> = kind({
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  kind: 'ValidatingAdmissionPolicyBinding',
  plural: 'validatingadmissionpolicybindings',
  singular: 'validatingadmissionpolicybinding',
  shortNames: [],
  categories: ['api-extensions'],
  namespaced: false,
  message: validatingAdmissionPolicyBindingMessage,
  verbs: allVerbs,
  subresources: [],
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
    textColumn('PolicyName', 'The policy.', ({ spec }) => orNone(spec?.policyName)),
    textColumn('ParamRef', 'Its settings.', ({ spec }) => paramRefText(spec?.paramRef)),
    ageColumn,
  ],
  selectableFields: {},
});
