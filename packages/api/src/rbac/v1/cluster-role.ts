import { type ApiObject, apiObjectFields } from '../../kind/api-object.ts';
import { allVerbs, type Kind, kind } from '../../kind/kind.ts';
import { createdColumn, nameColumn } from '../../kind/table-column.ts';
import { isValidSelector, type LabelSelector, labelSelector } from '../../meta/v1/label-selector.ts';
import { list, nested } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { checkPathSegment } from '../../text/name-format.ts';
import { type PolicyRule, policyRule } from './policy-rule.ts';

export interface AggregationRule {
  readonly clusterRoleSelectors?: readonly LabelSelector[];
}

const aggregationRule: Message<AggregationRule> = message({
  name: 'rbac.v1.AggregationRule',
  description: 'Selects the ClusterRoles whose rules are aggregated into this one.',
  fields: {
    clusterRoleSelectors: list(
      1,
      'ClusterRoles that match any of these selectors are aggregated.',
      labelSelector,
      atomicList,
    ),
  },
  check({ clusterRoleSelectors = [] }, errors) {
    if (clusterRoleSelectors.length === 0)
      errors.required('clusterRoleSelectors', 'at least one is required in an aggregationRule');
    for (const [index, selector] of clusterRoleSelectors.entries())
      if (!isValidSelector(selector)) errors.unfit(`clusterRoleSelectors[${index}]`, 'invalid label selector');
  },
});

export interface ClusterRole extends ApiObject {
  readonly rules?: readonly PolicyRule[];
  readonly aggregationRule?: AggregationRule;
}

const clusterRoleMessage: Message<ClusterRole> = message({
  name: 'rbac.v1.ClusterRole',
  description: 'A set of permissions that can be granted cluster-wide or in a namespace.',
  fields: {
    ...apiObjectFields,
    rules: list(2, 'The permissions of the role.', policyRule, { ...atomicList, keepZero: true, mayBeEmpty: true }),
    aggregationRule: nested(
      3,
      'Aggregates the rules of other ClusterRoles. If set, rules is overwritten.',
      aggregationRule,
    ),
  },
});

export const clusterRole: Kind<ClusterRole> = kind({
  group: 'rbac.authorization.k8s.io',
  version: 'v1',
  kind: 'ClusterRole',
  plural: 'clusterroles',
  singular: 'clusterrole',
  namespaced: false,
  message: clusterRoleMessage,
  verbs: allVerbs,
  createdByUpdate: true,
  subresources: [],
  nameError: checkPathSegment,
  columns: [nameColumn, createdColumn],
});
