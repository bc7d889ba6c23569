import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, specDiffers } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn } from '../../kind/table-column.ts';
import { list } from '../../schema/field-builder.ts';
import { mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkWebhookNames, type ValidatingWebhook, validatingWebhook } from './webhook.ts';

export interface ValidatingWebhookConfiguration extends ApiObject {
  readonly webhooks?: readonly ValidatingWebhook[];
}

const validatingWebhookConfigurationMessage: Message<ValidatingWebhookConfiguration> = message({
  name: 'admissionregistration.v1.ValidatingWebhookConfiguration',
  description: 'Registers admission webhooks that allow or deny requests.',
  fields: {
    ...apiObjectFields,
    webhooks: list(2, 'The webhooks to call.', validatingWebhook, mergedBy('name')),
  },
  check: ({ webhooks = [] }, errors) => checkWebhookNames(webhooks, errors),
});

export const validatingWebhookConfiguration: Kind<ValidatingWebhookConfiguration> = kind({
  group: 'admissionregistration.k8s.io',
  version: 'v1',
  kind: 'ValidatingWebhookConfiguration',
  plural: 'validatingwebhookconfigurations',
  singular: 'validatingwebhookconfiguration',
  categories: ['api-extensions'],
  namespaced: false,
  message: validatingWebhookConfigurationMessage,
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
