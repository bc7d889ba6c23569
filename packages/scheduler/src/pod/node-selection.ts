import {
  type LabelRequirement,
  matchesLabels,
  type NodeAffinity,
  type NodeSelectorTerm,
  nodeRequirement,
} from '@berth/api';
import { labelOf, type NodeFacts } from '../node/node-facts.ts';
import type { PlacementSpec } from './scheduling-view.ts';

/** A pod's selection of nodes by label or field. Selections with equal keys match the same nodes. */
export interface NodeSelection {
  readonly key: string;
  matches(node: NodeFacts): boolean;
}

/** A preferred term and its weight, 1 to 100. */
export interface NodePreference extends NodeSelection {
  readonly weight: number;
}

const nameField = 'metadata.name';

/** `nodeSelector` and required node affinity together; undefined when the pod has neither. */
export function nodeSelection(spec: PlacementSpec): NodeSelection | undefined {
  const labels = Object.entries(spec.nodeSelector ?? {}).sort(([left], [right]) => (left < right ? -1 : 1));
  const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  const terms = required?.map((term) => compileTerm(term, false));
  if (labels.length === 0 && terms === undefined) return undefined;
  return {
    key: JSON.stringify([labels, terms?.map((term) => term.key) ?? null]),
    matches: (node) =>
      labels.every(([key, value]) => labelOf(node.labels, key) === value) &&
      (terms === undefined || terms.some((term) => term.matches(node))),
  };
}

export function nodePreferences(affinity: NodeAffinity | undefined): readonly NodePreference[] {
  const preferred = affinity?.preferredDuringSchedulingIgnoredDuringExecution ?? [];
  return preferred.map(({ weight, preference }) => ({ weight, ...compileTerm(preference, true) }));
}

/** A term without any requirement matches no node when it is required, every node when it is preferred. */
export function compileTerm(term: NodeSelectorTerm, whenEmpty: boolean): NodeSelection {
  const labels = (term.matchExpressions ?? []).map(nodeRequirement);
  const fields = (term.matchFields ?? []).map(nodeRequirement);
  const isEmpty = labels.length + fields.length === 0;
  return {
    key: isEmpty ? '[]' : JSON.stringify([labels.map(keyOf).sort(), fields.map(keyOf).sort()]),
    matches: (node) =>
      isEmpty
        ? whenEmpty
        : matchesLabels(labels, node.labels) &&
          (fields.length === 0 || matchesLabels(fields, { [nameField]: node.name })),
  };
}

function keyOf({ key, operator, values }: LabelRequirement): string {
  return JSON.stringify([key, operator, ...values]);
}
