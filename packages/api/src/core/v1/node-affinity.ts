import { required } from '../../schema/field.ts';
import { int32, list, nested, text, texts } from '../../schema/field-builder.ts';
import { atomicList, schedulingWeight } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkNodeSelector, checkNodeSelectorTerm } from './affinity-validation.ts';
import { warnOfNodeSelectorTerm } from './pod-warnings.ts';

export interface NodeSelectorRequirement {
  readonly key: string;
  readonly operator: string;
  readonly values?: readonly string[];
}

const nodeSelectorRequirement: Message<NodeSelectorRequirement> = message({
  name: 'core.v1.NodeSelectorRequirement',
  description: 'A requirement on one label or field of a node.',
  fields: {
    key: required(text(1, 'The label key or field name.')),
    operator: required(
      text(2, 'How the key relates to the values.', { values: ['DoesNotExist', 'Exists', 'Gt', 'In', 'Lt', 'NotIn'] }),
    ),
    values: texts(3, 'One or more values for In and NotIn, one integer for Gt and Lt, otherwise empty.', atomicList),
  },
});

export interface NodeSelectorTerm {
  readonly matchExpressions?: readonly NodeSelectorRequirement[];
  readonly matchFields?: readonly NodeSelectorRequirement[];
}

const nodeSelectorTerm: Message<NodeSelectorTerm> = message({
  name: 'core.v1.NodeSelectorTerm',
  description: 'Requirements that a node must all meet. An empty term matches no node.',
  atomic: true,
  fields: {
    matchExpressions: list(1, 'Requirements on node labels.', nodeSelectorRequirement, atomicList),
    matchFields: list(
      2,
      'Requirements on node fields. Only metadata.name is supported.',
      nodeSelectorRequirement,
      atomicList,
    ),
  },
  check: checkNodeSelectorTerm,
  warn: warnOfNodeSelectorTerm,
});

export interface NodeSelector {
  readonly nodeSelectorTerms: readonly NodeSelectorTerm[];
}

export const nodeSelector: Message<NodeSelector> = message({
  name: 'core.v1.NodeSelector',
  description: 'Selects the nodes that match at least one term.',
  atomic: true,
  fields: {
    nodeSelectorTerms: required(list(1, 'The terms. A node must match at least one.', nodeSelectorTerm, atomicList)),
  },
  check: checkNodeSelector,
});

export interface PreferredSchedulingTerm {
  readonly weight: number;
  readonly preference: NodeSelectorTerm;
}

const preferredSchedulingTerm: Message<PreferredSchedulingTerm> = message({
  name: 'core.v1.PreferredSchedulingTerm',
  description: 'A weighted preference for certain nodes.',
  fields: {
    weight: required(int32(1, 'The weight of the term, from 1 to 100.', schedulingWeight)),
    preference: required(nested(2, 'Selects the preferred nodes.', nodeSelectorTerm)),
  },
});

export interface NodeAffinity {
  readonly requiredDuringSchedulingIgnoredDuringExecution?: NodeSelector;
  readonly preferredDuringSchedulingIgnoredDuringExecution?: readonly PreferredSchedulingTerm[];
}

export const nodeAffinity: Message<NodeAffinity> = message({
  name: 'core.v1.NodeAffinity',
  description: 'Rules for the nodes on which a pod must or should run.',
  fields: {
    requiredDuringSchedulingIgnoredDuringExecution: nested(
      1,
      'The pod is scheduled only on matching nodes.',
      nodeSelector,
    ),
    preferredDuringSchedulingIgnoredDuringExecution: list(
      2,
      'Weighted preferences among the eligible nodes.',
      preferredSchedulingTerm,
      atomicList,
    ),
  },
});
