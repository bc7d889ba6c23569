import type { FieldErrorList } from '../../errors/field-error-list.ts';
import { required } from '../../schema/field.ts';
import { embedded, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';

/** Matches requests. `*` is a wildcard in every field. */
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

/** Kubernetes defines these fields in a separate, embedded protobuf message. */
const rule: Message<Omit<RuleWithOperations, 'operations'>> = message({
  name: 'admissionregistration.v1.Rule',
  description: 'Matches API resources.',
  fields: {
    apiGroups: texts(1, 'The API groups to match. The empty string is the core group.', atomicList),
    apiVersions: texts(2, 'The API versions to match.', atomicList),
    resources: texts(3, 'Resources such as pods, or subresources such as pods/status and */scale.', atomicList),
    scope: text(4, 'Whether to match namespaced resources, cluster-scoped resources or both.', {
      keepZero: true,
      default: '*',
      values: ['*', 'Cluster', 'Namespaced'],
    }),
  },
});

export const ruleWithOperations: Message<RuleWithOperations> = message({
  name: 'admissionregistration.v1.RuleWithOperations',
  description: 'Matches requests by operation and resource.',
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
  description: 'Matches requests by operation, resource and object name.',
  atomic: true,
  fields: {
    resourceNames: texts(1, 'Matches only objects with these names.', atomicList),
    ...embedded(2, ruleWithOperations),
  },
  check: checkRule,
});

function checkRule(rule: RuleWithOperations, errors: FieldErrorList): void {
  for (const field of ['operations', 'apiGroups', 'apiVersions', 'resources'] as const) {
    const values = rule[field] ?? [];
    if (values.length === 0) errors.required(field);
    if (field !== 'resources' && values.length > 1 && values.includes('*'))
      errors.invalid(field, values, "if '*' is present, must not specify other values");
  }
  if (rule.apiVersions?.includes('') === true) errors.required(`apiVersions[${rule.apiVersions.indexOf('')}]`);
  checkResources(rule.resources ?? [], errors);
}

function checkResources(resources: readonly string[], errors: FieldErrorList): void {
  const all = new Set(resources);
  const allBelow = all.has('*/*');
  for (const [index, resource] of resources.entries()) {
    const [name = '', part] = resource.split('/');
    const place = `resources[${index}]`;
    if (resource === '') errors.required(place);
    else if (allBelow && resource !== '*/*')
      errors.invalid('resources', resources, "if '*/*' is present, must not specify other resources");
    else if (part === undefined && name !== '*' && all.has('*'))
      errors.invalid(
        'resources',
        resources,
        "if '*' is present, must not specify other resources without subresources",
      );
    else if (part !== undefined && part !== '*' && all.has(`${name}/*`))
      errors.invalid(place, resource, `if '${name}/*' is present, must not specify ${resource}`);
  }
}

export interface MatchCondition {
  readonly name: string;
  /** A CEL expression that is true if the webhook or policy applies. */
  readonly expression: string;
}

export const matchCondition: Message<MatchCondition> = message({
  name: 'admissionregistration.v1.MatchCondition',
  description: 'A condition that a request must meet besides the rules.',
  fields: {
    name: required(text(1, 'The name of the condition.')),
    expression: required(text(2, 'A CEL expression over object, oldObject, request and authorizer.')),
  },
});
