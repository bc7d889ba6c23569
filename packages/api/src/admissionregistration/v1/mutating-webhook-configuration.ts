import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn } from '../../kind/table-column.ts';
import { list } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkWebhookNames, type MutatingWebhook, mutatingWebhook } from './webhook.ts';

export interface MutatingWebhookConfiguration extends ApiObject {
  readonly webhooks?: readonly MutatingWebhook[];
}

const mutatingWebhookConfigurationMessage: Message<MutatingWebhookConfiguration> = message({
  name: 'admissionregistration.v1.MutatingWebhookConfiguration',
  description: 'Registers admission webhooks that can change objects before they are stored.',
  fields: {
    ...apiObjectFields,
    webhooks: list(2, 'The webhooks, in the order in which they are called.', mutatingWebhook, mergedBy('name')),
  },
  check: ({ webhooks = [] }, errors) => checkWebhookNames(webhooks, errors),
});

export const mutatingWebhookConfiguration: Kind<MutatingWebhookConfiguration> = kind({
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  kind: 'MutatingWebhookConfiguration',
  plural: 'mutatingwebhookconfigurations',
  singular: 'mutatingwebhookconfiguration',
  categories: ['api-extensions'],
  namespaced: false,
  message: mutatingWebhookConfigurationMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkDnsSubdomain,
  specChanged: specDiffers,
  columns: [
    nameColumn,
    numberColumn('Webhooks', 'The number of webhooks.', ({ webhooks = [] }) => webhooks.length),
    ageColumn,
  ],
});
