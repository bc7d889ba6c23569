import { clientConfigMessage, type WebhookClientConfig } from '../../admissionregistration/v1/webhook-client-config.ts';
import { required } from '../../schema/field.ts';
import { nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';

export interface WebhookConversion {
  readonly clientConfig?: WebhookClientConfig;
  readonly conversionReviewVersions?: readonly string[];
}

const webhookConversion: Message<WebhookConversion> = message({
  name: 'apiextensions.v1.WebhookConversion',
  description: 'A webhook that converts custom resources between versions.',
  fields: {
    clientConfig: nested(0, 'How to connect to the webhook.', clientConfigMessage('apiextensions')),
    conversionReviewVersions: texts(0, 'The ConversionReview versions that the webhook accepts.', atomicList),
  },
});

export interface CustomResourceConversion {
  readonly strategy: string;
  readonly webhook?: WebhookConversion;
}

export const customResourceConversion: Message<CustomResourceConversion> = message({
  name: 'apiextensions.v1.CustomResourceConversion',
  description: 'How custom resources are converted between versions.',
  fields: {
    strategy: required(text(0, 'None changes only the apiVersion. Webhook calls a conversion webhook.')),
    webhook: nested(0, 'The conversion webhook, if strategy is Webhook.', webhookConversion),
  },
});
