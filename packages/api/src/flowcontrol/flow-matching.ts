import { type Access, type AccessedResource, matchesValue } from '../rbac/access.ts';
import type { FlowRule } from './v1/flow-rule.ts';
import type { FlowSchemaSpec } from './v1/flow-schema.ts';
import type { FlowSubject } from './v1/flow-subject.ts';

interface Sender {
  readonly user: string;
  readonly groups: readonly string[];
}

/** Whether one of the schema's rules matches both the user and the request. */
export function matchesFlowSchema({ rules = [] }: FlowSchemaSpec, sender: Sender, access: Access): boolean {
  return rules.some(
    (rule) => rule.subjects.some((subject) => isSubject(subject, sender)) && coversRequest(rule, access),
  );
}

function isSubject({ group, serviceAccount, user }: FlowSubject, sender: Sender): boolean {
  if (group !== undefined) return group.name === '*' || sender.groups.includes(group.name);
  if (user !== undefined) return user.name === '*' || user.name === sender.user;
  if (serviceAccount === undefined || !sender.user.startsWith('system:serviceaccount:')) return false;
  const [, , namespace, name, ...rest] = sender.user.split(':');
  return namespace === serviceAccount.namespace && rest.length === 0 && [name, '*'].includes(serviceAccount.name);
}

function coversRequest(
  { nonResourceRules = [], resourceRules = [] }: FlowRule,
  { path, resource, verb }: Access,
): boolean {
  if (resource !== undefined)
    return resourceRules.some((rule) => matchesValue(rule.verbs, verb) && coversResource(rule, resource));
  return nonResourceRules.some(
    ({ nonResourceURLs, verbs }) => matchesValue(verbs, verb) && nonResourceURLs.some((url) => coversUrl(url, path)),
  );
}

function coversResource(
  rule: NonNullable<FlowRule['resourceRules']>[number],
  { group, namespace, plural, subresource }: AccessedResource,
): boolean {
  return (
    matchesValue(rule.apiGroups, group) &&
    matchesValue(rule.resources, subresource === undefined ? plural : `${plural}/${subresource}`) &&
    (namespace === undefined ? rule.clusterScope === true : matchesValue(rule.namespaces, namespace))
  );
}

/** Unlike in roles, a URL also covers the paths below it. */
function coversUrl(url: string, path: string): boolean {
  return url === '*' || url === path || path.startsWith(`${url.replace(/\/?\*?$/, '')}/`);
}
