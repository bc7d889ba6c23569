import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import { filled } from '../../schema/field.ts';
import { flag, int32, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

/** The classes that every cluster has, for what it cannot do without. */
export const systemPriorities: Readonly<Record<string, number>> = {
  'system-node-critical': 2_000_001_000,
  'system-cluster-critical': 2_000_000_000,
};

export interface PriorityClass extends ApiObject {
  readonly value: number;
  readonly globalDefault?: boolean;
  readonly description?: string;
  readonly preemptionPolicy?: string;
}

const priorityClassMessage: Message<PriorityClass> = message({
  name: 'scheduling.v1.PriorityClass',
  description: 'Says how important pods are that name it.',
  fields: {
    ...apiObjectFields,
    value: filled(int32(2, 'The higher, the more important.', { immutable: true })),
    globalDefault: flag(3, 'Whether pods without a class get this one.'),
    description: text(4, 'When to use it.'),
    preemptionPolicy: text(5, 'Whether such pods may end less important ones to get room.', {
      keepZero: true,
      default: 'PreemptLowerPriority',
      values: ['Never', 'PreemptLowerPriority'],
      immutable: true,
    }),
  },
});

/** Higher ones belong to what runs the cluster. */
const userPriorityMax = 1_000_000_000;

export const priorityClass: Kind<PriorityClass> = kind({
  group: 'scheduling.k8s.io',
  version: 'v1',
  kind: 'PriorityClass',
  plural: 'priorityclasses',
  singular: 'priorityclass',
  shortNames: ['pc'],
  categories: [],
  namespaced: false,
  message: priorityClassMessage,
  verbs: allVerbs,
  subresources: [],
  nameFault: checkDnsSubdomain,
  // The generation stays 1: what a class means cannot change.
  specChanged: () => false,
  checkCreate: ({ metadata: { name = '' }, value }, faults) => {
    if (name.startsWith('system-')) {
      if (systemPriorities[name] !== value)
        faults.forbidden(
          'metadata.name',
          "priority class names with 'system-' prefix are reserved for system use only",
        );
    } else if (value > userPriorityMax) {
      faults.forbidden('value', `maximum allowed value of a user defined priority is ${userPriorityMax}`);
    }
  },
  columns: [
    nameColumn,
    numberColumn('Value', 'The higher, the more important.', ({ value }) => value),
    textColumn('Global-Default', 'Whether pods without a class get this one.', (object) =>
      String(object.globalDefault === true),
    ),
    ageColumn,
    textColumn('PreemptionPolicy', 'Whether such pods may end others.', (object) => object.preemptionPolicy ?? ''),
  ],
  selectableFields: {},
});
