import type { FaultList } from '../../errors/fault-list.ts';
import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { createdColumn, nameColumn } from '../../kind/table-column.ts';
import { compareQuantities, parseQuantity } from '../../quantity/quantity.ts';
import { required } from '../../schema/field.ts';
import { list, nested, quantityMap, text } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-facts.ts';
import { type Draft, type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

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
  description: 'Bounds for one type of objects.',
  fields: {
    type: required(text(1, 'Container, Pod or PersistentVolumeClaim.')),
    max: quantityMap(2, 'The most of each resource.'),
    min: quantityMap(3, 'The least of each resource.'),
    default: quantityMap(4, 'The limit of what names none.'),
    defaultRequest: quantityMap(5, 'The request of what names none.'),
    maxLimitRequestRatio: quantityMap(6, 'How many times its request a limit may be.'),
  },
  check: checkLimits,
});

export interface LimitRangeSpec {
  readonly limits: readonly LimitRangeItem[];
}

const limitRangeSpec: Message<LimitRangeSpec> = message({
  name: 'core.v1.LimitRangeSpec',
  description: 'Bounds for the objects of a namespace.',
  fields: {
    limits: required(list(1, 'One entry for each type.', limitRangeItem, atomicList)),
  },
});

export interface LimitRange extends ApiObject {
  readonly spec?: LimitRangeSpec;
}

const limitRangeMessage: Message<LimitRange> = message({
  name: 'core.v1.LimitRange',
  description: 'Bounds and defaults for what single objects of a namespace ask for.',
  fields: {
    ...apiObjectFields,
    spec: nested(2, 'The bounds.', limitRangeSpec, { default: { limits: [] } }),
  },
});

/** What a container is given that names nothing follows from the bounds, where it is not said. */
function fillDefaults(item: Draft<LimitRangeItem>): void {
  item.default = { ...item.max, ...item.default };
  item.defaultRequest = { ...item.min, ...item.default, ...item.defaultRequest };
}

function checkLimits({ max = {}, min = {}, type, ...rest }: LimitRangeItem, faults: FaultList): void {
  for (const [name, least] of Object.entries(min)) {
    const most = max[name];
    if (most !== undefined && compareQuantities(parseQuantity(least), parseQuantity(most)) > 0)
      faults.invalid(`min[${name}]`, least, `min value ${least} is greater than max value ${most}`);
  }
  if (type === 'Pod')
    for (const field of ['default', 'defaultRequest'] as const)
      if (Object.keys(rest[field] ?? {}).length > 0)
        faults.forbidden(field, "may not be specified when `type` is 'Pod'");
}

export const limitRange: Kind<LimitRange> = kind({
  group: '',
  version: 'v1',
  kind: 'LimitRange',
  plural: 'limitranges',
  singular: 'limitrange',
  shortNames: ['limits'],
  categories: [],
  namespaced: true,
  message: limitRangeMessage,
  verbs: allVerbs,
  createdByUpdate: true,
  subresources: [],
  nameFault: checkDnsSubdomain,
  fill: ({ spec }) => {
    for (const item of spec?.limits ?? []) if (item.type === 'Container') fillDefaults(item);
  },
  columns: [nameColumn, createdColumn],
  selectableFields: {},
});
