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
  description: 'The desired scale of a workload.',
  fields: {
    replicas: int32(1, 'The desired number of replicas.', { min: 0 }),
  },
});

export interface ScaleStatus {
  readonly replicas: number;
  readonly selector?: string;
}

const scaleStatus: Message<ScaleStatus> = message({
  name: 'autoscaling.v1.ScaleStatus',
  description: 'The observed scale of a workload.',
  fields: {
    replicas: filled(int32(1, 'The current number of replicas.')),
    selector: text(2, 'The label selector for the replicas, in string form.'),
  },
});

export interface Scale extends ApiObject {
  readonly spec: ScaleSpec;
  readonly status?: ScaleStatus;
}

export const scaleMessage: Message<Scale> = message({
  name: 'autoscaling.v1.Scale',
  description: 'The replica count of a workload, read and written through its scale subresource.',
  fields: {
    ...apiObjectFields,
    spec: filled(nested(2, 'The desired scale.', scaleSpec)),
    status: nested(3, 'The observed scale.', scaleStatus, { default: { replicas: 0 } }),
  },
});

/** Returns the selector for a workload's pods. The selector of a ReplicationController is a plain label map. */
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

/** Used to render a Scale like other objects, for example as a table. It has no API path of its own. */
export const scaleResource: Kind<Scale> = kind({
  group: 'autoscaling',
  version: 'v1',
  kind: 'Scale',
  plural: 'scales',
  singular: 'scale',
  namespaced: true,
  message: scaleMessage,
  verbs: [],
  subresources: [],
  nameError: () => undefined,
  columns: [
    nameColumn,
    numberColumn('Desired', 'The desired number of replicas.', ({ spec }) => spec.replicas ?? 0),
    numberColumn('Available', 'The observed number of replicas.', ({ status }) => status?.replicas ?? 0),
    ageColumn,
  ],
});
