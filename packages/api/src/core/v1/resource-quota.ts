import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind, statusSubresource } from '../../kind/kind.ts';
import { ageColumn, nameColumn, textColumn } from '../../kind/table-column.ts';
import { parseQuantity } from '../../quantity/quantity.ts';
import { required } from '../../schema/field.ts';
import { list, nested, quantityMap, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';
import { checkQuotaAmounts, checkQuotaSpec } from './quota-rules.ts';

export interface ScopedResourceSelectorRequirement {
  readonly scopeName: string;
  readonly operator: string;
  readonly values?: readonly string[];
}

const scopedResourceSelectorRequirement: Message<ScopedResourceSelectorRequirement> = message({
  name: 'core.v1.ScopedResourceSelectorRequirement',
  description: 'A requirement on the scope of the objects that count toward a quota.',
  fields: {
    scopeName: required(text(1, 'The name of the scope, e.g. PriorityClass.')),
    operator: required(
      text(2, 'How the scope relates to the values.', { values: ['DoesNotExist', 'Exists', 'In', 'NotIn'] }),
    ),
    values: texts(3, 'The values for In and NotIn.', atomicList),
  },
});

export interface ScopeSelector {
  readonly matchExpressions?: readonly ScopedResourceSelectorRequirement[];
}

const scopeSelector: Message<ScopeSelector> = message({
  name: 'core.v1.ScopeSelector',
  description: 'Selects the objects that count toward a quota. All requirements must be met.',
  atomic: true,
  fields: {
    matchExpressions: list(1, 'The scope requirements.', scopedResourceSelectorRequirement, atomicList),
  },
});

export interface ResourceQuotaSpec {
  readonly hard?: Readonly<Record<string, string>>;
  readonly scopes?: readonly string[];
  readonly scopeSelector?: ScopeSelector;
}

const resourceQuotaSpec: Message<ResourceQuotaSpec> = message({
  name: 'core.v1.ResourceQuotaSpec',
  description: 'The limits of a ResourceQuota and the objects that they apply to.',
  fields: {
    hard: quantityMap(1, 'The maximum total amount of each resource.'),
    scopes: texts(2, 'Only objects that match all of these scopes count.', atomicList),
    scopeSelector: nested(3, 'Only objects that match this selector count.', scopeSelector),
  },
  warn({ hard = {} }, warnings) {
    for (const [name, amount] of Object.entries(hard)) {
      const limit = `limits.${name.replace(/^requests\./, '')}`;
      if (hard[limit] !== undefined && parseQuantity(amount).nanos > parseQuantity(hard[limit]).nanos)
        warnings.add(`hard[${name}]`, `${amount} is more than ${limit} (${hard[limit]}), so pods cannot use it all`);
    }
  },
});

export interface ResourceQuotaStatus {
  readonly hard?: Readonly<Record<string, string>>;
  readonly used?: Readonly<Record<string, string>>;
}

const resourceQuotaStatus: Message<ResourceQuotaStatus> = message({
  name: 'core.v1.ResourceQuotaStatus',
  description: 'The enforced limits and the current usage.',
  fields: {
    hard: quantityMap(1, 'The enforced limits.'),
    used: quantityMap(2, 'The current usage in the namespace.'),
  },
});

export interface ResourceQuota extends ApiObject {
  readonly spec?: ResourceQuotaSpec;
  readonly status?: ResourceQuotaStatus;
}

const resourceQuotaMessage: Message<ResourceQuota> = message({
  name: 'core.v1.ResourceQuota',
  description: 'Limits the total resource usage and object counts in a namespace.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The limits and their scope.', resourceQuotaSpec, { default: {} }),
    status: nested(3, 'The enforced limits and the current usage.', resourceQuotaStatus, { default: {} }),
  },
});

export const resourceQuota: Kind<ResourceQuota> = kind({
  group: '',
  version: 'v1',
  kind: 'ResourceQuota',
  plural: 'resourcequotas',
  singular: 'resourcequota',
  shortNames: ['quota'],
  namespaced: true,
  message: resourceQuotaMessage,
  verbs: allVerbs,
  subresources: [statusSubresource],
  deleteReturnsObject: true,
  nameError: checkDnsSubdomain,
  prepareForCreate: (object) => {
    object.status = {};
  },
  checkCreate: ({ spec = {} }, errors) => errors.within('spec', () => checkQuotaSpec(spec, errors)),
  checkUpdate({ spec = {} }, old, errors) {
    errors.within('spec', () => checkQuotaSpec(spec, errors));
    if (new Set(spec.scopes).symmetricDifference(new Set(old.spec?.scopes)).size > 0)
      errors.invalid('spec.scopes', spec.scopes, 'field is immutable');
  },
  checkClientStatus({ status }, _old, errors) {
    for (const field of ['hard', 'used'] as const) checkQuotaAmounts(`status.${field}`, status?.[field], errors);
  },
  columns: [
    nameColumn,
    textColumn('Request', 'Usage and quota for object counts and requests.', (quota) => usage(quota, false)),
    textColumn('Limit', 'Usage and quota for limits.', (quota) => usage(quota, true)),
    ageColumn,
  ],
});

function usage({ status = {} }: ResourceQuota, isLimit: boolean): string {
  const names = Object.keys(status.hard ?? {}).filter((name) => name.startsWith('limits.') === isLimit);
  return names
    .toSorted()
    .map((name) => `${name}: ${status.used?.[name] ?? '0'}/${status.hard?.[name]}`)
    .join(', ');
}
