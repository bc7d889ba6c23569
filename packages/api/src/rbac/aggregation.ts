import { matchesLabels } from '../selector/label-requirement.ts';
import { labelSelectorTerms } from '../selector/label-selector-match.ts';
import type { ClusterRole } from './v1/cluster-role.ts';
import type { PolicyRule } from './v1/policy-rule.ts';

/** Whether the rules of `part` are aggregated into `whole`. */
export function isAggregated(whole: ClusterRole, part: ClusterRole): boolean {
  if (whole.metadata.name === part.metadata.name) return false;
  const selectors = whole.aggregationRule?.clusterRoleSelectors ?? [];
  return selectors.some((selector) => matchesLabels(labelSelectorTerms(selector), part.metadata.labels ?? {}));
}

/** The rules of an aggregated role, without duplicates and in the order of `roles`. */
export function aggregatedRules(whole: ClusterRole, roles: readonly ClusterRole[]): readonly PolicyRule[] {
  const rules = roles.filter((role) => isAggregated(whole, role)).flatMap((role) => role.rules ?? []);
  return [...new Map(rules.map((rule) => [JSON.stringify(rule), rule])).values()];
}
