import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { required } from '../../schema/field.ts';
import { int32, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import { repeatedIndexes } from '../../schema/field-validation.ts';
import { type FieldsOf, type Message, message } from '../../schema/message.ts';
import { checkDns1035Label, checkDnsSubdomain } from '../../text/name-format.ts';
import { checkMatchConditions } from './condition-check.ts';
import { type MatchCondition, matchCondition, type RuleWithOperations, ruleWithOperations } from './rule.ts';
import { checkClientConfig, clientConfigMessage, type WebhookClientConfig } from './webhook-client-config.ts';

export interface ValidatingWebhook {
  readonly name: string;
  readonly clientConfig: WebhookClientConfig;
  readonly rules?: readonly RuleWithOperations[];
  readonly failurePolicy?: string;
  readonly matchPolicy?: string;
  readonly namespaceSelector?: LabelSelector;
  readonly objectSelector?: LabelSelector;
  readonly sideEffects: string;
  readonly timeoutSeconds?: number;
  readonly admissionReviewVersions: readonly string[];
  readonly matchConditions?: readonly MatchCondition[];
}

export interface MutatingWebhook extends ValidatingWebhook {
  readonly reinvocationPolicy?: string;
}

/** The AdmissionReview versions that this server supports, in order of preference. */
export const reviewVersions: readonly string[] = ['v1', 'v1beta1'];

/** The parameters are protobuf field numbers, which differ between validating and mutating webhooks. */
function webhookFields(objectSelector: number, matchConditions: number): FieldsOf<ValidatingWebhook> {
  return {
    name: required(text(1, 'The name of the webhook: a domain name with at least three segments.')),
    clientConfig: required(
      nested(2, 'How to connect to the webhook.', clientConfigMessage('admissionregistration', checkClientConfig)),
    ),
    rules: list(3, 'The operations and resources for which the webhook is called.', ruleWithOperations, atomicList),
    failurePolicy: text(4, 'Whether a failed call denies the request or is ignored.', {
      keepZero: true,
      default: 'Fail',
      values: ['Fail', 'Ignore'],
    }),
    matchPolicy: text(9, 'Whether the rules also match other API versions of the same resource.', {
      keepZero: true,
      default: 'Equivalent',
      values: ['Equivalent', 'Exact'],
    }),
    namespaceSelector: nested(5, 'Matches only objects in namespaces with these labels.', labelSelector, {
      default: {},
    }),
    objectSelector: nested(objectSelector, 'Matches only objects with these labels.', labelSelector, { default: {} }),
    sideEffects: required(
      text(6, 'Declares that the webhook has no side effects, or none for dry-run requests.', {
        values: ['None', 'NoneOnDryRun'],
      }),
    ),
    timeoutSeconds: int32(7, 'The timeout for a call to the webhook, in seconds.', {
      keepZero: true,
      default: 10,
      min: 1,
      max: 30,
      rule: 'the timeout value must be between 1 and 30 seconds',
    }),
    admissionReviewVersions: required(
      texts(
        8,
        'The AdmissionReview versions that the webhook accepts. The server uses the first one it supports.',
        atomicList,
      ),
    ),
    matchConditions: list(
      matchConditions,
      'CEL conditions that must all be true to call the webhook.',
      matchCondition,
      mergedBy('name'),
    ),
  };
}

export const validatingWebhook: Message<ValidatingWebhook> = message({
  name: 'admissionregistration.v1.ValidatingWebhook',
  description: 'An admission webhook that allows or denies requests.',
  fields: webhookFields(10, 11),
  check: checkWebhook,
});

export const mutatingWebhook: Message<MutatingWebhook> = message({
  name: 'admissionregistration.v1.MutatingWebhook',
  description: 'An admission webhook that can change an object before it is stored.',
  fields: {
    ...webhookFields(11, 12),
    reinvocationPolicy: text(10, 'Whether the webhook is called again if a later admission step changes the object.', {
      keepZero: true,
      default: 'Never',
      values: ['IfNeeded', 'Never'],
    }),
  },
  check: checkWebhook,
});

function checkWebhook(webhook: ValidatingWebhook, errors: FieldErrorList): void {
  const { admissionReviewVersions, matchConditions = [], name } = webhook;
  const error = checkDnsSubdomain(name);
  if (error !== undefined) errors.invalid('name', name, error);
  else if (name.split('.').length < 3)
    errors.invalid('name', name, 'should be a domain with at least three segments separated by dots');
  for (const [index, version] of admissionReviewVersions.entries())
    errors.invalidIf(`admissionReviewVersions[${index}]`, version, checkDns1035Label(version));
  for (const index of repeatedIndexes(admissionReviewVersions))
    errors.duplicate(`admissionReviewVersions[${index}]`, admissionReviewVersions[index]);
  if (!admissionReviewVersions.some((version) => reviewVersions.includes(version)))
    errors.invalid(
      'admissionReviewVersions',
      admissionReviewVersions,
      `must include at least one of ${reviewVersions.join(', ')}`,
    );
  checkMatchConditions(matchConditions, errors, { hasParams: false });
}

/** Webhook names must be unique within a configuration. */
export function checkWebhookNames(webhooks: readonly ValidatingWebhook[], errors: FieldErrorList): void {
  const names = new Set<string>();
  for (const [index, { name }] of webhooks.entries()) {
    if (names.has(name)) errors.within('webhooks', () => errors.within(index, () => errors.duplicate('name', name)));
    names.add(name);
  }
}
