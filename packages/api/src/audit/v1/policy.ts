import type { Access } from '../../rbac/access.ts';
import { required } from '../../schema/field.ts';
import { flag, list, text, texts } from '../../schema/field-builder.ts';
import { type Message, message } from '../../schema/message.ts';

/** How much of a request is logged: nothing, its metadata, also the request body, or also the response body. */
export const auditLevels = ['None', 'Metadata', 'Request', 'RequestResponse'] as const;

const stages = ['Panic', 'RequestReceived', 'ResponseComplete', 'ResponseStarted'] as const;

export interface AuditedResources {
  readonly group?: string;
  readonly resources?: readonly string[];
  readonly resourceNames?: readonly string[];
}

const auditedResources: Message<AuditedResources> = message({
  name: 'audit.v1.GroupResources',
  description: 'Resources of one API group.',
  fields: {
    group: text(1, 'The API group. The empty string is the core group.'),
    resources: texts(2, 'Resources such as pods, pods/log, pods/* or */scale. Empty matches all.'),
    resourceNames: texts(3, 'Matches only objects with these names.'),
  },
});

export interface AuditRule {
  readonly level: string;
  readonly users?: readonly string[];
  readonly userGroups?: readonly string[];
  readonly verbs?: readonly string[];
  readonly resources?: readonly AuditedResources[];
  readonly namespaces?: readonly string[];
  readonly nonResourceURLs?: readonly string[];
  readonly omitStages?: readonly string[];
  readonly omitManagedFields?: boolean;
}

const auditRule: Message<AuditRule> = message({
  name: 'audit.v1.PolicyRule',
  description: 'Sets the audit level for matching requests.',
  fields: {
    level: required(text(1, 'The audit level.', { values: auditLevels })),
    users: texts(2, 'The users to match. Empty matches all.'),
    userGroups: texts(3, 'The user groups to match. Empty matches all.'),
    verbs: texts(4, 'The verbs to match. Empty matches all.'),
    resources: list(5, 'The resources to match.', auditedResources),
    namespaces: texts(6, 'The namespaces to match. The empty string matches cluster-scoped resources.'),
    nonResourceURLs: texts(7, 'The non-resource paths to match. A trailing * is a wildcard.'),
    omitStages: texts(8, 'The stages for which no event is logged.', { each: { values: stages } }),
    omitManagedFields: flag(9, 'Whether to omit managedFields from logged objects.', { keepZero: true }),
  },
  check({ nonResourceURLs = [], resources = [] }, errors) {
    if (nonResourceURLs.length > 0 && resources.length > 0)
      errors.invalid(
        'nonResourceURLs',
        nonResourceURLs,
        'rules cannot apply to both regular resources and non-resource URLs',
      );
  },
});

export interface AuditPolicy {
  readonly kind?: string;
  readonly apiVersion?: string;
  readonly metadata?: Readonly<Record<string, unknown>>;
  readonly rules: readonly AuditRule[];
  readonly omitStages?: readonly string[];
  readonly omitManagedFields?: boolean;
}

export const auditPolicyMessage: Message<AuditPolicy> = message({
  name: 'audit.v1.Policy',
  description: 'Selects which requests are written to the audit log, and at what level.',
  fields: {
    kind: text(0, 'Must be Policy.', { values: ['Policy'] }),
    apiVersion: text(0, 'The API version of the policy.', { values: ['audit.k8s.io/v1'] }),
    metadata: { number: 1, description: 'Ignored.', presence: 'optional', type: { kind: 'json' } },
    rules: required(list(2, 'The first matching rule applies. Requests that match none are not logged.', auditRule)),
    omitStages: texts(3, 'The stages for which no event is logged, for all rules.', { each: { values: stages } }),
    omitManagedFields: flag(4, 'Whether to omit managedFields from logged objects by default.'),
  },
});

export interface AuditedRequest {
  readonly user: string;
  readonly groups: readonly string[];
  readonly access: Access;
}

/** Returns the rule for a request, or undefined if the request is not logged. */
export function auditRuleFor({ rules }: AuditPolicy, request: AuditedRequest): AuditRule | undefined {
  const rule = rules.find((each) => matchesRule(each, request));
  return rule === undefined || rule.level === 'None' ? undefined : rule;
}

function matchesRule(rule: AuditRule, { access: { path, resource, verb }, groups, user }: AuditedRequest): boolean {
  const { namespaces = [], nonResourceURLs = [], resources = [], userGroups = [], users = [], verbs = [] } = rule;
  if (users.length > 0 && !users.includes(user)) return false;
  if (userGroups.length > 0 && !userGroups.some((group) => groups.includes(group))) return false;
  if (verbs.length > 0 && !verbs.includes(verb)) return false;
  if (resource === undefined) {
    if (resources.length > 0 || namespaces.length > 0) return false;
    return nonResourceURLs.length === 0 || nonResourceURLs.some((pattern) => matchesPath(pattern, path));
  }
  if (nonResourceURLs.length > 0) return false;
  if (namespaces.length > 0 && !namespaces.includes(resource.namespace ?? '')) return false;
  return resources.length === 0 || resources.some((each) => matchesResource(each, resource));
}

function matchesPath(pattern: string, path: string): boolean {
  return pattern.endsWith('*') ? path.startsWith(pattern.slice(0, -1)) : pattern === path;
}

function matchesResource(
  { group = '', resourceNames = [], resources = [] }: AuditedResources,
  { group: requestedGroup, name = '', plural, subresource }: NonNullable<Access['resource']>,
): boolean {
  if (group !== requestedGroup || (resourceNames.length > 0 && !resourceNames.includes(name))) return false;
  const full = subresource === undefined ? plural : `${plural}/${subresource}`;
  const parts = subresource === undefined ? [] : [`${plural}/*`, `*/${subresource}`];
  return resources.length === 0 || ['*', full, ...parts].some((wanted) => resources.includes(wanted));
}
