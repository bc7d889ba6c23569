import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn, textColumn } from '../../kind/table-column.ts';
import { filled } from '../../schema/field.ts';
import { flag, int32, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkDnsSubdomain } from '../../text/name-format.ts';

/** The built-in priority classes for critical system pods. */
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
  description: 'A named priority for pods.',
  fields: {
    ...apiObjectFields,
    value: filled(int32(2, 'The priority. Pods with a higher value are more important.', { immutable: true })),
    globalDefault: flag(3, 'Whether this is the default for pods without a priority class.'),
    description: text(4, 'Guidance on when to use the class.'),
    preemptionPolicy: text(5, 'Whether pods of this class can preempt pods with a lower priority.', {
      keepZero: true,
      default: 'PreemptLowerPriority',
      values: ['Never', 'PreemptLowerPriority'],
      immutable: true,
    }),
  },
});

/** Higher priorities are reserved for system pods. */
const userPriorityMax = 1_000_000_000;

export const priorityClass: Kind<PriorityClass> = kind({
  group: 'scheduling.k8s.io',
  version: 'v1',
  kind: 'PriorityClass',
  plural: 'priorityclasses',
  singular: 'priorityclass',
  shortNames: ['pc'],
  namespaced: false,
  message: priorityClassMessage,
  verbs: allVerbs,
  subresources: [],
  nameError: checkDnsSubdomain,
  // The generation stays 1, because the value and the preemption policy are immutable.
  specChanged: () => false,
  checkCreate: ({ metadata: { name = '' }, value }, errors) => {
    if (name.startsWith('system-')) {
      if (systemPriorities[name] !== value)
        errors.forbidden(
          'metadata.name',
          "priority class names with 'system-' prefix are reserved for system use only",
        );
    } else if (value > userPriorityMax) {
      errors.forbidden('value', `maximum allowed value of a user defined priority is ${userPriorityMax}`);
    }
  },
  columns: [
    nameColumn,
    numberColumn('Value', 'The priority. Pods with a higher value are more important.', ({ value }) => value),
    textColumn('Global-Default', 'Whether this is the default class.', (object) =>
      String(object.globalDefault === true),
    ),
    ageColumn,
    textColumn('PreemptionPolicy', 'Whether the pods can preempt others.', (object) => object.preemptionPolicy ?? ''),
  ],
});
