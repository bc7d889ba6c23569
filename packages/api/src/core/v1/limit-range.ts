import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { createdColumn, nameColumn } from '../../kind/table-column.ts';
import { parseQuantity } from '../../quantity/quantity.ts';
import { filled, required } from '../../schema/field.ts';
import { list, nested, quantityMap, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Draft, type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain, checkQualifiedName } from '../../text/name-format.ts';
import { quotaNameError } from './quota-rules.ts';
import { isExtended, resourceNameError } from './resource-validation.ts';

export interface LimitRangeItem {
  readonly type: string;
  readonly max?: Readonly<Record<string, string>>;
  readonly min?: Readonly<Record<string, string>>;
  readonly default?: Readonly<Record<string, string>>;
  readonly defaultRequest?: Readonly<Record<string, string>>;
  readonly maxLimitRequestRatio?: Readonly<Record<string, string>>;
}

const limitRangeItem: Message<LimitRangeItem> = message({
  name: 'core.v1.LimitRangeItem',
  description: 'Resource constraints for one type of object.',
  fields: {
    type: required(text(1, 'Container, Pod or PersistentVolumeClaim.')),
    max: quantityMap(2, 'The maximum amount of each resource.'),
    min: quantityMap(3, 'The minimum amount of each resource.'),
    default: quantityMap(4, 'The default limits for containers that set none.'),
    defaultRequest: quantityMap(5, 'The default requests for containers that set none.'),
    maxLimitRequestRatio: quantityMap(6, 'The maximum ratio of limit to request for each resource.'),
  },
  check: checkLimits,
});

export interface LimitRangeSpec {
  readonly limits: readonly LimitRangeItem[];
}

const limitRangeSpec: Message<LimitRangeSpec> = message({
  name: 'core.v1.LimitRangeSpec',
  description: 'Resource constraints for the objects in a namespace.',
  fields: {
    limits: filled(list(1, 'One entry for each type.', limitRangeItem, { ...atomicList, unique: 'type' })),
  },
});

export interface LimitRange extends ApiObject {
  readonly spec?: LimitRangeSpec;
}

const limitRangeMessage: Message<LimitRange> = message({
  name: 'core.v1.LimitRange',
  description: 'Sets resource constraints and defaults for individual objects in a namespace.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The constraints and defaults.', limitRangeSpec, { default: { limits: [] } }),
  },
});

/** Derives missing default limits and requests from `max` and `min`. */
function fillDefaults(item: Draft<LimitRangeItem>): void {
  item.default = { ...item.max, ...item.default };
  item.defaultRequest = { ...item.min, ...item.default, ...item.defaultRequest };
}

const bounds = ['min', 'max', 'default', 'defaultRequest', 'maxLimitRequestRatio'] as const;
/** Pairs in ascending order, and which of the two is reported when they are not. */
const orders = [
  ['min', 'max', 'min'],
  ['min', 'defaultRequest', 'defaultRequest'],
  ['defaultRequest', 'max', 'defaultRequest'],
  ['defaultRequest', 'default', 'defaultRequest'],
  ['min', 'default', 'default'],
  ['default', 'max', 'default'],
] as const;

function checkLimits(item: LimitRangeItem, errors: FieldErrorList): void {
  const { type, min, max } = item;
  const isOfPods = type === 'Pod' || type === 'Container';
  if (!isOfPods && type !== 'PersistentVolumeClaim')
    errors.invalidIf(
      'type',
      type,
      type.includes('/')
        ? checkQualifiedName(type)
        : 'must be Container, Pod, PersistentVolumeClaim, or a name with a domain',
    );
  if (type === 'PersistentVolumeClaim' && (min?.['storage'] ?? max?.['storage']) === undefined)
    errors.required('limits', 'either minimum or maximum storage value is required');
  const names = new Set<string>();
  for (const field of bounds) {
    const own = Object.keys(item[field] ?? {});
    if (type === 'Pod' && field.startsWith('default') && own.length > 0)
      errors.forbidden(field, "may not be specified when `type` is 'Pod'");
    for (const name of own) {
      errors.invalidIf(
        `${field}[${name}]`,
        name,
        isOfPods ? resourceNameError(name) : name === 'storage' ? undefined : quotaNameError(name),
      );
      names.add(name);
    }
  }
  for (const name of names) checkAmounts(item, name, errors);
}

function checkAmounts(item: LimitRangeItem, name: string, errors: FieldErrorList): void {
  const textOf = (field: (typeof bounds)[number]): string | undefined => item[field]?.[name];
  const nanosOf = (field: (typeof bounds)[number]): number => {
    const amount = textOf(field);
    return amount === undefined ? Number.NaN : Number(parseQuantity(amount).nanos);
  };
  for (const [low, high, field] of orders)
    if (nanosOf(low) > nanosOf(high))
      errors.invalid(
        `${field}[${name}]`,
        textOf(field),
        `${low} value ${textOf(low)} is greater than ${high} value ${textOf(high)}`,
      );
  const [ratio, field] = [nanosOf('maxLimitRequestRatio') / 1e9, `maxLimitRequestRatio[${name}]`];
  if (ratio < 1) errors.invalid(field, textOf('maxLimitRequestRatio'), 'must be at least 1');
  if (ratio > nanosOf('max') / nanosOf('min'))
    errors.invalid(field, textOf('maxLimitRequestRatio'), 'must not be greater than max divided by min');
  if (isExtended(name) && nanosOf('defaultRequest') < nanosOf('default'))
    errors.invalid(
      `defaultRequest[${name}]`,
      textOf('defaultRequest'),
      `must equal the default ${textOf('default')}: this resource cannot be overcommitted`,
    );
}

export const limitRange: Kind<LimitRange> = kind({
  group: '',
  version: 'v1',
  kind: 'LimitRange',
  plural: 'limitranges',
  singular: 'limitrange',
  shortNames: ['limits'],
  namespaced: true,
  message: limitRangeMessage,
  verbs: allVerbs,
  createdByUpdate: true,
  subresources: [],
  nameError: checkDnsSubdomain,
  prepareForCreate: ({ metadata }) => {
    // As in Kubernetes, a LimitRange without a name gets a generated one.
    if (metadata.uid !== undefined) metadata.name ??= metadata.uid;
  },
  fill: ({ spec }) => {
    for (const item of spec?.limits ?? []) if (item.type === 'Container') fillDefaults(item);
  },
  columns: [nameColumn, createdColumn],
});
