import {
  type Access,
  type AuthorizeFn,
  copySourceOf,
  type PolicyRule,
  resources,
  ruleAllows,
  serviceUnavailable,
} from '@berth/api';
import type { ObjectCache, Requester } from '@berth/registry';
import { groups } from '../pki/identity.ts';
import type { Authorize, Decision } from './access.ts';
import { grantsOf, type RoleCache } from './role-grants.ts';

/** Rules that allow everything. */
export const everything: readonly PolicyRule[] = [
  { apiGroups: ['*'], resources: ['*'], verbs: ['*'] },
  { nonResourceURLs: ['*'], verbs: ['*'] },
];

/** Administrators and the cluster's own servers bypass RBAC. */
export function isSuperuser({ groups: own }: Requester): boolean {
  return own.includes(groups.masters) || own.includes(groups.servers);
}

export interface RbacAuthorizerOptions {
  readonly cache: RoleCache & Pick<ObjectCache, 'synced'>;
  /** Waits until the cache is linearizable, if there is a quorum. */
  newest(): Promise<void>;
}

/**
 * The RBAC authorizer. It denies a request only after a linearizable read, so that a role just stored through another
 * server applies. Nodes are always denied: an agent gets what it needs through its session, filtered to its own pods.
 */
export function rbacAuthorizer({ cache, newest }: RbacAuthorizerOptions): Authorize {
  return withConstraints(async (requester, access, freshness) => {
    if (isSuperuser(requester)) return { allowed: true };
    if (requester.groups.includes(groups.nodes))
      return { allowed: false, reason: 'a node is served by the agent gateway, not by the API' };
    if (cache.synced) {
      const decision = decide(cache, requester, access);
      if (decision.allowed || freshness === 'cached') return decision;
    }
    await newest();
    if (!cache.synced)
      throw serviceUnavailable('this server has not loaded the RBAC roles yet: retry, or try another server');
    return decide(cache, requester, access);
  });
}

/** Constrains every decision and not only that about the URL, because a search or an export returns other objects. */
function withConstraints(authorize: Authorize): Authorize {
  return async (requester, access, freshness) => {
    if (requester.constraint === undefined) return await authorize(requester, access, freshness);
    const { impersonator, mode } = requester.constraint;
    const verb = `impersonate-on:${mode}:${access.verb}`;
    const { allowed, isNamespaced } = await authorize(impersonator, { ...access, verb }, freshness);
    if (allowed) return { ...(await authorize(requester, access, freshness)), ...(isNamespaced && { isNamespaced }) };
    return {
      allowed: false,
      reason: `the impersonating user ${JSON.stringify(impersonator.user)} lacks the verb "${verb}" for it`,
    };
  };
}

export interface HeldRules {
  readonly rules: readonly PolicyRule[];
  /** False when a binding names a role that does not exist. */
  readonly isComplete: boolean;
}

/** All rules that apply to a user in a namespace. */
export type RulesOf = (requester: Requester, namespace: string) => Promise<HeldRules>;

export function rulesByRoles({ cache, newest }: RbacAuthorizerOptions): RulesOf {
  return async (requester, namespace) => {
    if (isSuperuser(requester)) return { rules: everything, isComplete: true };
    if (requester.groups.includes(groups.nodes)) return { rules: [], isComplete: true };
    await newest();
    const grants = [...grantsOf(cache, requester, namespace)];
    const rules = grants.flatMap(({ isEverywhere, rules: given = [] }) =>
      isEverywhere ? given : given.filter(({ nonResourceURLs = [] }) => nonResourceURLs.length === 0),
    );
    return { rules, isComplete: grants.every((grant) => grant.rules !== undefined) };
  };
}

/** A synchronous authorizer over the cached roles, for CEL expressions in policies. */
export function cachedAuthorizer(cache: RoleCache, requester: Requester): AuthorizeFn {
  return (access, account) => {
    const who = account === undefined ? requester : accountNamed(account);
    return isSuperuser(who) ? { allowed: true } : decide(cache, who, access);
  };
}

/** The namespaces in which a RoleBinding lets a user list pods. Empty for a user who may list them everywhere. */
export function boundNamespaces(cache: RoleCache, requester: Requester): readonly string[] {
  if (isSuperuser(requester)) return [];
  const names = cache
    .of(resources.namespaces)
    .list()
    .filter((each) => copySourceOf(each) === undefined)
    .map(({ metadata }) => metadata.name);
  return names.filter((namespace) => {
    const resource = { group: '', version: 'v1', plural: 'pods', namespace };
    return decide(cache, requester, { verb: 'list', path: '', resource }).isNamespaced === true;
  });
}

/** `system:serviceaccount:NAMESPACE:NAME` */
function accountNamed(user: string): Requester {
  const [, , namespace] = user.split(':');
  return { user, groups: ['system:serviceaccounts', `system:serviceaccounts:${namespace}`, 'system:authenticated'] };
}

/** Grants for the whole cluster come first, so a RoleBinding decides only when none of them allows the request. */
function decide(cache: RoleCache, requester: Requester, access: Access): Decision {
  const missing = new Set<string>();
  for (const { binding, isEverywhere, roleName, rules } of grantsOf(cache, requester, access.resource?.namespace)) {
    if (rules === undefined) missing.add(`${binding} names ${roleName}, which does not exist`);
    else if (rules.some((rule) => ruleAllows(rule, access)))
      return {
        allowed: true,
        reason: `RBAC: allowed by ${binding} of ${roleName}`,
        ...(isEverywhere ? {} : { isNamespaced: true }),
      };
  }
  return missing.size === 0 ? { allowed: false } : { allowed: false, reason: `RBAC: ${[...missing].join(', ')}` };
}
