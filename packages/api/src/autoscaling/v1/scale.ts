import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { type Kind, kind } from '../../kind/kind.ts';
import { ageColumn, nameColumn, numberColumn } from '../../kind/table-column.ts';
import type { LabelSelector } from '../../meta/v1/label-selector.ts';
import { filled } from '../../schema/field.ts';
import { int32, nested, text } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';
import type { LabelRequirements } from '../../selector/label-requirement.ts';
import { labelSelectorTerms } from '../../selector/label-selector-match.ts';

export interface ScaleSpec {
  readonly replicas?: number;
}

const scaleSpec: Message<ScaleSpec> = message({
  name: 'autoscaling.v1.ScaleSpec',
  description: 'How many.',
  fields: {
    replicas: int32(1, 'The wished number.', { min: 0 }),
  },
});

export interface ScaleStatus {
  readonly replicas: number;
  readonly selector?: string;
}

const scaleStatus: Message<ScaleStatus> = message({
  name: 'autoscaling.v1.ScaleStatus',
  description: 'How many there are.',
  fields: {
    replicas: filled(int32(1, 'The present number.')),
    selector: text(2, 'The pods counted, as text.'),
  },
});

export interface Scale extends ApiObject {
  readonly spec: ScaleSpec;
  readonly status?: ScaleStatus;
}

export const scaleMessage: Message<Scale> = message({
  name: 'autoscaling.v1.Scale',
  description: 'The number of replicas of a workload; read and written at its sub-resource scale.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'How many.', scaleSpec)),
    status: nested(3, 'How many there are.', scaleStatus, { default: { replicas: 0 } }),
  },
});

/** Which pods the replicas of a workload are. That of a ReplicationController is a plain map of labels. */
export function replicaSelector({
  kind,
  spec: { selector },
}: {
  readonly kind: string;
  readonly spec: { readonly selector?: LabelSelector };
}): LabelRequirements {
  if (kind !== 'ReplicationController' || selector === undefined) return labelSelectorTerms(selector);
  return labelSelectorTerms({ matchLabels: selector as Readonly<Record<string, string>> });
}

/** Shows a Scale in the forms of other objects, such as a table. It has no path of its own. */
export const scaleResource: Kind<Scale> = kind({
  group: 'autoscaling',
  version: 'v1',
  kind: 'Scale',
  plural: 'scales',
  singular: 'scale',
  shortNames: [],
  categories: [],
  namespaced: true,
  message: scaleMessage,
  verbs: [],
  subresources: [],
  nameFault: () => undefined,
  columns: [
    nameColumn,
    numberColumn('Desired', 'The desired number of replicas.', ({ spec }) => spec.replicas ?? 0),
    numberColumn('Available', 'The observed number of replicas.', ({ status }) => status?.replicas ?? 0),
    ageColumn,
  ],
  selectableFields: {},
});
