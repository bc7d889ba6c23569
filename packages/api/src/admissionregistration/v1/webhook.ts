import { checkMatchConditions } from '../../admission/condition-check.ts';
import type { FaultList } from '../../errors/fault-list.ts';
import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { required } from '../../schema/field.ts';
import { int32, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-facts.ts';
import { repeatedIndexes } from '../../schema/field-validation.ts';
import { type FieldsOf, type Message, message } from '../../schema/message.ts';
import { checkDns1035Label, checkDnsSubdomain } from '../../text/name-format.ts';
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

/** Versions of AdmissionReview that this server speaks, the preferred one first. */
export const reviewVersions: readonly string[] = ['v1', 'v1beta1'];

/** The numbers of the two last fields differ between the two kinds of webhooks. */
function webhookFields(objectSelector: number, matchConditions: number): FieldsOf<ValidatingWebhook> {
  return {
    name: required(text(1, 'Names the webhook, as a domain with at least three parts.')),
    clientConfig: required(
      nested(2, 'Where it is reached.', clientConfigMessage('admissionregistration', checkClientConfig)),
    ),
    rules: list(3, 'Requests that it is asked about.', ruleWithOperations, atomicList),
    failurePolicy: text(4, 'What happens to a request when it gives no answer.', {
      keepZero: true,
      default: 'Fail',
      values: ['Fail', 'Ignore'],
    }),
    matchPolicy: text(9, 'Whether requests for other versions of the resources are meant, too.', {
      keepZero: true,
      default: 'Equivalent',
      values: ['Equivalent', 'Exact'],
    }),
    namespaceSelector: nested(5, 'Only objects of namespaces with these labels.', labelSelector, { default: {} }),
    objectSelector: nested(objectSelector, 'Only objects with these labels.', labelSelector, { default: {} }),
    sideEffects: required(
      text(6, 'Whether it does more than answer: if so, it is not asked about dry runs.', {
        values: ['None', 'NoneOnDryRun'],
      }),
    ),
    timeoutSeconds: int32(7, 'How long to wait for its answer.', {
      keepZero: true,
      default: 10,
      min: 1,
      max: 30,
      rule: 'the timeout value must be between 1 and 30 seconds',
    }),
    admissionReviewVersions: required(
      texts(8, 'Versions of AdmissionReview that it understands; the first that the server knows is sent.', atomicList),
    ),
    matchConditions: list(matchConditions, 'Further conditions for being asked.', matchCondition, mergedBy('name')),
  };
}

export const validatingWebhook: Message<ValidatingWebhook> = message({
  name: 'admissionregistration.v1.ValidatingWebhook',
  description: 'A program that is asked whether a request may go on.',
  fields: webhookFields(10, 11),
  check: checkWebhook,
});

export const mutatingWebhook: Message<MutatingWebhook> = message({
  name: 'admissionregistration.v1.MutatingWebhook',
  description: 'A program that may change an object before it is stored.',
  fields: {
    ...webhookFields(11, 12),
    reinvocationPolicy: text(10, 'Whether it is asked again when others change the object after it.', {
      keepZero: true,
      default: 'Never',
      values: ['IfNeeded', 'Never'],
    }),
  },
  check: checkWebhook,
});

function checkWebhook(webhook: ValidatingWebhook, faults: FaultList): void {
  const { admissionReviewVersions, matchConditions = [], name } = webhook;
  const fault = checkDnsSubdomain(name);
  if (fault !== undefined) faults.invalid('name', name, fault);
  else if (name.split('.').length < 3)
    faults.invalid('name', name, 'should be a domain with at least three segments separated by dots');
  for (const [index, version] of admissionReviewVersions.entries())
    faults.invalidIf(`admissionReviewVersions[${index}]`, version, checkDns1035Label(version));
  for (const index of repeatedIndexes(admissionReviewVersions))
    faults.duplicate(`admissionReviewVersions[${index}]`, admissionReviewVersions[index]);
  if (!admissionReviewVersions.some((version) => reviewVersions.includes(version)))
    faults.invalid(
      'admissionReviewVersions',
      admissionReviewVersions,
      `must include at least one of ${reviewVersions.join(', ')}`,
    );
  checkMatchConditions(matchConditions, faults, { hasParams: false });
}

/** No two webhooks of a configuration share a name. */
export function checkWebhookNames(webhooks: readonly ValidatingWebhook[], faults: FaultList): void {
  const names = new Set<string>();
  for (const [index, { name }] of webhooks.entries()) {
    if (names.has(name)) faults.within('webhooks', () => faults.within(index, () => faults.duplicate('name', name)));
    names.add(name);
  }
}
