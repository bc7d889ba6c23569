import {
  type ClusterRole,
  type ClusterRoleBinding,
  copySourceOf,
  keysOf,
  type PolicyRule,
  type Role,
  type RoleBinding,
  type RoleRef,
  resources,
} from '@berth/api';
import type { ObjectCache, Requester } from '@berth/registry';

/** A binding that applies to a user. */
export interface Grant {
  /** For messages: `RoleBinding "team/readers"`. */
  readonly binding: string;
  /** `ClusterRole "view"`. */
  readonly roleName: string;
  /** Undefined when the role does not exist. */
  readonly rules: readonly PolicyRule[] | undefined;
  /** Whether it is cluster-wide, and so also covers non-resource URLs. */
  readonly isEverywhere: boolean;
}

export type RoleCache = Pick<ObjectCache, 'of'>;

/**
 * The user's grants in the whole cluster and in `namespace`, if given. An index makes this independent of the number of
 * bindings.
 */
export function* grantsOf(
  cache: RoleCache,
  requester: Requester,
  namespace: string | undefined,
): Generator<Grant, void, undefined> {
  const keys = keysOf(requester);
  const everywhere = cache.of(resources.clusterRoleBindings);
  for (const key of keys) for (const binding of everywhere.by('subject', key)) yield grantOf(cache, binding);
  if (namespace === undefined || namespace === '') return;
  // A copy has the bindings of its source and none of its own, which would outlast a revocation.
  const bound = copySourceOf(cache.of(resources.namespaces).get(namespace))?.namespace ?? namespace;
  const here = cache.of(resources.roleBindings);
  for (const key of keys) for (const binding of here.by('subject', `${bound}/${key}`)) yield grantOf(cache, binding);
}

/** Cached, because cache objects are immutable and every request iterates over all grants of its user. */
const knownGrants = new WeakMap<ClusterRoleBinding | RoleBinding, Grant>();

function grantOf(cache: RoleCache, binding: ClusterRoleBinding | RoleBinding): Grant {
  const { kind, metadata, roleRef } = binding;
  const { name = '', namespace } = metadata;
  const rules = roleOf(cache, roleRef, namespace)?.rules;
  const known = knownGrants.get(binding);
  if (known !== undefined && known.rules === rules) return known;
  const grant = {
    binding: `${kind} ${JSON.stringify(namespace === undefined ? name : `${namespace}/${name}`)}`,
    roleName: `${roleRef.kind} ${JSON.stringify(roleRef.name)}`,
    rules,
    isEverywhere: namespace === undefined,
  };
  knownGrants.set(binding, grant);
  return grant;
}

function roleOf(
  cache: RoleCache,
  { kind, name }: RoleRef,
  namespace: string | undefined,
): ClusterRole | Role | undefined {
  return kind === 'ClusterRole'
    ? withRules(cache.of(resources.clusterRoles).get(name))
    : withRules(cache.of(resources.roles).get(`${namespace}/${name}`));
}

/** A role without rules still exists. */
function withRules<T extends ClusterRole | Role>(role: T | undefined): T | undefined {
  return role === undefined || role.rules !== undefined ? role : { ...role, rules: [] };
}
