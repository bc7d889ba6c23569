import {
  type ApiObject,
  type ClusterRole,
  type ClusterRoleBinding,
  compactRules,
  deepEqual,
  forbidden,
  type Kind,
  missingRules,
  notFound,
  type PolicyRule,
  type Role,
  type RoleBinding,
  type RoleRef,
  resources,
  ruleText,
} from '@berth/api';
import { type AdmissionRequest, type AdmissionStep, decodeStored, type ObjectDraft, storageKey } from '@berth/registry';
import type { Authorize } from './access.ts';
import { everything, isSuperuser } from './authorization.ts';
import { grantsOf, type RoleCache } from './role-grants.ts';

const { clusterRoleBindings, clusterRoles, roleBindings, roles } = resources;
const roleKinds: ReadonlySet<string> = new Set([clusterRoles.resource, roles.resource]);
const bindingKinds: ReadonlySet<string> = new Set([clusterRoleBindings.resource, roleBindings.resource]);

/**
 * Prevents privilege escalation: a user who writes or binds a role must hold all its permissions, or have the
 * `escalate` or `bind` verb for it.
 */
export function roleEscalation(cache: RoleCache, authorize: Authorize): AdmissionStep {
  return {
    name: 'role-escalation',
    appliesTo: ({ resource }, operation) =>
      (operation === 'create' || operation === 'update') && (roleKinds.has(resource) || bindingKinds.has(resource)),
    async admit(draft, request) {
      const { before, context, kind } = request;
      if (isSuperuser(context.requester) || (before !== undefined && isGarbageCollectionUpdate(draft, before))) return;
      const given = roleKinds.has(kind.resource)
        ? await rulesOfRole(authorize, draft, request)
        : await rulesOfBinding(authorize, draft, request);
      confirm(cache, request, given);
    },
  };
}

/** The rules that a write grants. Undefined if the requester may grant them without holding them. */
type Given = readonly PolicyRule[] | undefined;

async function rulesOfRole(authorize: Authorize, draft: ObjectDraft, request: AdmissionRequest): Promise<Given> {
  const { kind, name } = request;
  if (await may(authorize, request, 'escalate', kind, name.name)) return undefined;
  const role = draft as ApiObject as ClusterRole | Role;
  // An aggregated role receives any rules that others add later.
  return 'aggregationRule' in role && role.aggregationRule !== undefined ? everything : (role.rules ?? []);
}

async function rulesOfBinding(authorize: Authorize, draft: ObjectDraft, request: AdmissionRequest): Promise<Given> {
  const { roleRef } = draft as ApiObject as ClusterRoleBinding | RoleBinding;
  const kind: Kind = (roleRef.kind === 'ClusterRole' ? clusterRoles : roles) as Kind<ApiObject>;
  if (await may(authorize, request, 'bind', kind, roleRef.name)) return undefined;
  return await rulesOfReferred(request, kind, roleRef);
}

/** Reads from the store and not the cache, so that the write is conditional on the role being unchanged. */
async function rulesOfReferred(
  { name: { namespace }, reader }: AdmissionRequest,
  kind: Kind,
  { name }: RoleRef,
): Promise<readonly PolicyRule[]> {
  const place = kind.namespaced && namespace !== undefined ? { namespace } : {};
  const kv = await reader.get(storageKey(kind, { name, ...place }));
  if (kv === undefined) throw notFound({ group: kind.group, resource: kind.plural }, name);
  return decodeStored<Role>(kv).rules ?? [];
}

async function may(
  authorize: Authorize,
  { context: { requester }, name: { namespace } }: AdmissionRequest,
  verb: 'escalate' | 'bind',
  { group, plural, version }: Kind,
  name: string,
): Promise<boolean> {
  const place = namespace === undefined ? {} : { namespace };
  return (await authorize(requester, { verb, path: '', resource: { group, version, plural, name, ...place } })).allowed;
}

function confirm(cache: RoleCache, { context: { requester }, kind, name }: AdmissionRequest, given: Given): void {
  if (given === undefined) return;
  const held = [...grantsOf(cache, requester, name.namespace)].flatMap(({ rules }) => rules ?? []);
  const missing = missingRules(held, given);
  if (missing.length === 0) return;
  const { groups, user } = requester;
  const who = `user ${JSON.stringify(user)} (groups=[${groups.map((group) => JSON.stringify(group)).join(' ')}])`;
  const list = compactRules(missing).map(ruleText).toSorted().join('\n');
  throw forbidden(
    { group: kind.group, resource: kind.plural },
    name.name,
    `${who} is attempting to grant RBAC permissions not currently held:\n${list}`,
  );
}

/** Whether only owner references and finalizers change, which garbage collection must be able to do. */
export function isGarbageCollectionUpdate(draft: ApiObject, before: ApiObject): boolean {
  return deepEqual(withoutCollectorFields(draft), withoutCollectorFields(before));
}

function withoutCollectorFields({ metadata, ...rest }: ApiObject): object {
  const { finalizers: _f, managedFields: _m, ownerReferences: _o, resourceVersion: _r, ...kept } = metadata;
  return { ...rest, metadata: kept };
}
