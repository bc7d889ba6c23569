import type { FaultList } from '../../errors/fault-list.ts';
import { required } from '../../schema/field.ts';
import { embedded, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-facts.ts';
import { type Message, message } from '../../schema/message.ts';

/** Which requests are meant. `*` stands for all, in each field. */
export interface RuleWithOperations {
  /** CREATE, UPDATE, DELETE, CONNECT. */
  readonly operations?: readonly string[];
  readonly apiGroups?: readonly string[];
  readonly apiVersions?: readonly string[];
  // `pods`, `pods/status`, `pods/*`, `*/scale`.
  readonly resources?: readonly string[];
  /** Cluster, Namespaced or `*`. */
  readonly scope?: string;
}

/** What Kubernetes has in a message of its own. */
const rule: Message<Omit<RuleWithOperations, 'operations'>> = message({
  name: 'admissionregistration.v1.Rule',
  description: 'Resources of the API.',
  fields: {
    apiGroups: texts(1, 'Groups of the API; the core group is the empty text.', atomicList),
    apiVersions: texts(2, 'Versions of the API.', atomicList),
    resources: texts(3, 'Resources such as pods, sub-resources such as pods/status, or */scale.', atomicList),
    scope: text(4, 'Whether objects of namespaces or of the cluster are meant.', {
      keepZero: true,
      default: '*',
      values: ['*', 'Cluster', 'Namespaced'],
    }),
  },
});

export const ruleWithOperations: Message<RuleWithOperations> = message({
  name: 'admissionregistration.v1.RuleWithOperations',
  description: 'Requests, by what they want to do to which resources.',
  fields: {
    operations: texts(1, 'CREATE, UPDATE, DELETE and CONNECT, or * for all.', {
      ...atomicList,
      each: { values: ['*', 'CONNECT', 'CREATE', 'DELETE', 'UPDATE'] },
    }),
    ...embedded(2, rule),
  },
  check: checkRule,
});

export interface NamedRuleWithOperations extends RuleWithOperations {
  readonly resourceNames?: readonly string[];
}

export const namedRuleWithOperations: Message<NamedRuleWithOperations> = message({
  name: 'admissionregistration.v1.NamedRuleWithOperations',
  description: 'Requests, by what they want to do to which objects.',
  atomic: true,
  fields: { resourceNames: texts(1, 'Only objects with these names.', atomicList), ...embedded(2, ruleWithOperations) },
  check: checkRule,
});

function checkRule(rule: RuleWithOperations, faults: FaultList): void {
  for (const field of ['operations', 'apiGroups', 'apiVersions', 'resources'] as const) {
    const values = rule[field] ?? [];
    if (values.length === 0) faults.required(field);
    if (field !== 'resources' && values.length > 1 && values.includes('*'))
      faults.invalid(field, values, "if '*' is present, must not specify other values");
  }
  if (rule.apiVersions?.includes('') === true) faults.required(`apiVersions[${rule.apiVersions.indexOf('')}]`);
  checkResources(rule.resources ?? [], faults);
}

function checkResources(resources: readonly string[], faults: FaultList): void {
  const whole = resources.filter((resource) => !resource.includes('/'));
  const allBelow = resources.includes('*/*');
  for (const [index, resource] of resources.entries()) {
    const [name = '', part] = resource.split('/');
    const place = `resources[${index}]`;
    if (resource === '') faults.required(place);
    else if (allBelow && resource !== '*/*')
      faults.invalid('resources', resources, "if '*/*' is present, must not specify other resources");
    else if (part === undefined && name !== '*' && whole.includes('*'))
      faults.invalid(
        'resources',
        resources,
        "if '*' is present, must not specify other resources without subresources",
      );
    else if (part !== undefined && part !== '*' && resources.includes(`${name}/*`))
      faults.invalid(place, resource, `if '${name}/*' is present, must not specify ${resource}`);
  }
}

export interface MatchCondition {
  readonly name: string;
  /** CEL; true where the webhook or policy is to be asked. */
  readonly expression: string;
}

export const matchCondition: Message<MatchCondition> = message({
  name: 'admissionregistration.v1.MatchCondition',
  description: 'A condition that a request must meet besides the rules.',
  fields: {
    name: required(text(1, 'Names the condition, for people.')),
    expression: required(text(2, 'A CEL expression over object, oldObject, request and authorizer.')),
  },
});
