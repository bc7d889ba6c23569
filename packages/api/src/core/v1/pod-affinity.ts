import { type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { required } from '../../schema/field.ts';
import { int32, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList, schedulingWeight } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkPodAffinityTerm } from './affinity-validation.ts';
import { type NodeAffinity, nodeAffinity } from './node-affinity.ts';
import { warnOfTopology } from './pod-warnings.ts';

export interface PodAffinityTerm {
  readonly labelSelector?: LabelSelector;
  readonly namespaces?: readonly string[];
  readonly topologyKey: string;
  readonly namespaceSelector?: LabelSelector;
  readonly matchLabelKeys?: readonly string[];
  readonly mismatchLabelKeys?: readonly string[];
}

const podAffinityTerm: Message<PodAffinityTerm> = message({
  name: 'core.v1.PodAffinityTerm',
  description: 'Selects a set of pods and the topology domain for affinity or anti-affinity.',
  fields: {
    labelSelector: nested(1, 'Selects the pods. If absent, no pods match.', labelSelector),
    namespaces: texts(
      2,
      "The namespaces of the pods. If this and namespaceSelector are absent, the pod's own.",
      atomicList,
    ),
    topologyKey: required(text(3, 'Nodes with the same value of this label form one topology domain.')),
    namespaceSelector: nested(4, 'Selects the namespaces by label. An empty selector matches all.', labelSelector),
    matchLabelKeys: texts(5, 'Label keys whose values must equal those of the new pod.', atomicList),
    mismatchLabelKeys: texts(6, 'Label keys whose values must differ from those of the new pod.', atomicList),
  },
  check: checkPodAffinityTerm,
  warn: warnOfTopology,
});

export interface WeightedPodAffinityTerm {
  readonly weight: number;
  readonly podAffinityTerm: PodAffinityTerm;
}

const weightedPodAffinityTerm: Message<WeightedPodAffinityTerm> = message({
  name: 'core.v1.WeightedPodAffinityTerm',
  description: 'A pod affinity term with a weight.',
  fields: {
    weight: required(int32(1, 'The weight of the term, from 1 to 100.', schedulingWeight)),
    podAffinityTerm: required(nested(2, 'The pods and the topology domain.', podAffinityTerm)),
  },
});

export interface PodAffinity {
  readonly requiredDuringSchedulingIgnoredDuringExecution?: readonly PodAffinityTerm[];
  readonly preferredDuringSchedulingIgnoredDuringExecution?: readonly WeightedPodAffinityTerm[];
}

const podAffinity: Message<PodAffinity> = message({
  name: 'core.v1.PodAffinity',
  description: 'Schedules a pod in the same topology domain as other pods.',
  fields: {
    requiredDuringSchedulingIgnoredDuringExecution: list(
      1,
      'Terms that must all be satisfied when the pod is scheduled.',
      podAffinityTerm,
      atomicList,
    ),
    preferredDuringSchedulingIgnoredDuringExecution: list(
      2,
      'Weighted terms that the scheduler tries to satisfy.',
      weightedPodAffinityTerm,
      atomicList,
    ),
  },
});

export type PodAntiAffinity = PodAffinity;

const podAntiAffinity: Message<PodAntiAffinity> = message({
  name: 'core.v1.PodAntiAffinity',
  description: 'Keeps a pod out of the topology domains of other pods.',
  fields: podAffinity.fields,
});

export interface Affinity {
  readonly nodeAffinity?: NodeAffinity;
  readonly podAffinity?: PodAffinity;
  readonly podAntiAffinity?: PodAntiAffinity;
}

export const affinity: Message<Affinity> = message({
  name: 'core.v1.Affinity',
  description: 'Scheduling rules relative to nodes and other pods.',
  fields: {
    nodeAffinity: nested(1, 'Rules for selecting nodes.', nodeAffinity),
    podAffinity: nested(2, 'Rules for co-locating the pod with other pods.', podAffinity),
    podAntiAffinity: nested(3, 'Rules for separating the pod from other pods.', podAntiAffinity),
  },
});
