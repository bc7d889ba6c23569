import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { required } from '../../schema/field.ts';
import { int32, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkTopologySpreadConstraint } from './affinity-validation.ts';
import { warnOfTopology } from './pod-warnings.ts';

export interface TopologySpreadConstraint {
  readonly maxSkew: number;
  readonly topologyKey: string;
  readonly whenUnsatisfiable: string;
  readonly labelSelector?: LabelSelector;
  readonly minDomains?: number;
  readonly nodeAffinityPolicy?: string;
  readonly nodeTaintsPolicy?: string;
  readonly matchLabelKeys?: readonly string[];
}

export const topologySpreadConstraint: Message<TopologySpreadConstraint> = message({
  name: 'core.v1.TopologySpreadConstraint',
  description: 'Controls how evenly pods are spread across topology domains.',
  fields: {
    maxSkew: required(
      int32(1, 'The maximum difference between the pod count of a domain and the lowest count of any domain.'),
    ),
    topologyKey: required(text(2, 'Nodes with the same value of this label form one topology domain.')),
    whenUnsatisfiable: required(
      text(3, 'Whether a pod that would violate the constraint stays pending or is scheduled anyway.', {
        values: ['DoNotSchedule', 'ScheduleAnyway'],
      }),
    ),
    labelSelector: nested(4, 'Selects the pods to count.', labelSelector),
    minDomains: int32(5, 'If there are fewer eligible domains than this, the lowest count is taken to be 0.', {
      keepZero: true,
    }),
    nodeAffinityPolicy: text(
      6,
      "Whether nodes that the pod's node selectors exclude are left out; absent means Honor.",
      { keepZero: true, values: ['Honor', 'Ignore'] },
    ),
    nodeTaintsPolicy: text(
      7,
      'Whether nodes with taints that the pod does not tolerate are left out; absent means Ignore.',
      { keepZero: true, values: ['Honor', 'Ignore'] },
    ),
    matchLabelKeys: texts(8, 'Label keys whose values the counted pods must share with the new pod.', atomicList),
  },
  check: checkTopologySpreadConstraint,
  warn: warnOfTopology,
});
