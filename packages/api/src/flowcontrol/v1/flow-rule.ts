import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { flag, list, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import type { ListFieldOptions } from '../../schema/value-type.ts';
import { type FlowSubject, flowSubject } from './flow-subject.ts';

const set: ListFieldOptions = { listType: 'set' };

interface ResourceRule {
  readonly verbs: readonly string[];
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  readonly clusterScope?: boolean;
  readonly namespaces?: readonly string[];
}

const resourceRule: Message<ResourceRule> = message({
  name: 'flowcontrol.v1.ResourcePolicyRule',
  description: 'Matches resource requests.',
  fields: {
    verbs: required(texts(1, 'The verbs to match, or * for all.', set)),
    apiGroups: required(texts(2, 'The API groups to match, or * for all.', set)),
    resources: required(texts(3, 'Resources, or * for all.', set)),
    clusterScope: flag(4, 'Whether to also match requests without a namespace.'),
    namespaces: texts(5, 'Namespaces, or * for all.', set),
  },
  check(rule, errors) {
    for (const field of ['verbs', 'apiGroups', 'resources', 'namespaces'] as const)
      checkWildcardAlone(field, rule[field] ?? [], errors);
    if (rule.clusterScope !== true && (rule.namespaces ?? []).length === 0)
      errors.required('namespaces', 'resource rules that are not cluster scoped must supply at least one namespace');
  },
});

interface PathRule {
  readonly verbs: readonly string[];
  readonly nonResourceURLs: readonly string[];
}

const pathRule: Message<PathRule> = message({
  name: 'flowcontrol.v1.NonResourcePolicyRule',
  description: 'Matches non-resource requests.',
  fields: {
    verbs: required(texts(1, 'The verbs to match, or * for all.', set)),
    nonResourceURLs: required(texts(6, 'Paths such as /healthz, /a/* or * for all.', set)),
  },
  check(rule, errors) {
    for (const field of ['verbs', 'nonResourceURLs'] as const) checkWildcardAlone(field, rule[field], errors);
  },
});

export interface FlowRule {
  readonly subjects: readonly FlowSubject[];
  readonly resourceRules?: readonly ResourceRule[];
  readonly nonResourceRules?: readonly PathRule[];
}

export const flowRule: Message<FlowRule> = message({
  name: 'flowcontrol.v1.PolicyRulesWithSubjects',
  description: 'Matches requests by subject and by resource or path.',
  fields: {
    subjects: required(list(1, 'The users, groups and service accounts to match.', flowSubject, atomicList)),
    resourceRules: list(2, 'Matches resource requests.', resourceRule, atomicList),
    nonResourceRules: list(3, 'Matches non-resource requests.', pathRule, atomicList),
  },
  check({ nonResourceRules = [], resourceRules = [] }, errors) {
    if (resourceRules.length + nonResourceRules.length === 0)
      errors.required('', 'at least one of resourceRules and nonResourceRules has to be non-empty');
  },
});

function checkWildcardAlone(field: string, values: readonly string[], errors: FieldErrorList): void {
  if (values.length > 1 && values.includes('*'))
    errors.invalid(field, values, "if '*' is present, must not specify other values");
}
