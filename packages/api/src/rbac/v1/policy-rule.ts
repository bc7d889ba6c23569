import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';

export interface PolicyRule {
  readonly verbs: readonly string[];
  readonly apiGroups?: readonly string[];
  readonly resources?: readonly string[];
  readonly resourceNames?: readonly string[];
  readonly nonResourceURLs?: readonly string[];
}

export const policyRule: Message<PolicyRule> = message({
  name: 'rbac.v1.PolicyRule',
  description: 'Allows verbs on a set of resources or non-resource paths.',
  fields: {
    verbs: required(texts(1, 'The allowed verbs, e.g. get, list, update; * for all.', atomicList)),
    apiGroups: texts(2, 'The API groups of the resources; "" is the core group, * is all.', atomicList),
    resources: texts(3, 'Resources and subresources, e.g. pods, pods/log; * for all.', atomicList),
    resourceNames: texts(4, 'Restricts the rule to objects with these names.', atomicList),
    nonResourceURLs: texts(5, 'Non-resource paths, e.g. /healthz. A trailing * is a wildcard.', atomicList),
  },
  check: checkPolicyRule,
});

function checkPolicyRule(rule: PolicyRule, errors: FieldErrorList): void {
  const { apiGroups = [], nonResourceURLs = [], resourceNames = [], resources = [] } = rule;
  if (nonResourceURLs.length > 0) {
    if (apiGroups.length + resources.length + resourceNames.length > 0)
      errors.invalid(
        'nonResourceURLs',
        nonResourceURLs,
        'rules cannot apply to both regular resources and non-resource URLs',
      );
    return;
  }
  if (apiGroups.length === 0) errors.required('apiGroups', 'resource rules must supply at least one api group');
  if (resources.length === 0) errors.required('resources', 'resource rules must supply at least one resource');
}
