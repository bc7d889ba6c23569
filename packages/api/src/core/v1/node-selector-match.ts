import { type LabelOperator, type LabelRequirement, matchesLabels } from '../../selector/label-requirement.ts';
import type { NodeSelector, NodeSelectorRequirement } from './node-affinity.ts';

const operators: Readonly<Record<string, LabelOperator>> = {
  In: 'in',
  NotIn: 'notin',
  Exists: 'exists',
  DoesNotExist: '!',
  Gt: 'gt',
  Lt: 'lt',
};

/** Converts a node selector requirement to a label requirement. An unknown operator matches nothing. */
export function nodeRequirement({ key, operator, values }: NodeSelectorRequirement): LabelRequirement {
  return { key, operator: operators[operator] ?? 'never', values: [...(values ?? [])].sort() };
}

/** Whether any term of the selector matches a node; a term without conditions matches none. */
export function selectsNode(
  { nodeSelectorTerms }: NodeSelector,
  node: { readonly name: string; readonly labels: Readonly<Record<string, string>> },
): boolean {
  return nodeSelectorTerms.some(({ matchExpressions = [], matchFields = [] }) => {
    if (matchExpressions.length + matchFields.length === 0) return false;
    const fields = { 'metadata.name': node.name };
    return (
      matchesLabels(matchExpressions.map(nodeRequirement), node.labels) &&
      matchesLabels(matchFields.map(nodeRequirement), fields)
    );
  });
}
