import {
  type ApiObject,
  autoupdateAnnotation,
  type ClusterRole,
  type ClusterRoleBinding,
  compactRules,
  defaultClusterRoleBindings,
  defaultClusterRoles,
  defaultRoleBindings,
  defaultRoles,
  type Kind,
  missingRules,
  resources,
  type Stored,
  sameValue,
} from '@berth/api';
import type { Controller, Plan, View, Write } from '../controller.ts';
import { keyOf, objectKey } from '../object-key.ts';

const { clusterRoleBindings, clusterRoles, namespaces, roleBindings, roles } = resources;

const defaults = [
  defaultsOf(clusterRoles, defaultClusterRoles, completedRole),
  defaultsOf(clusterRoleBindings, defaultClusterRoleBindings, completedBinding),
  defaultsOf(roles, defaultRoles, completedRole),
  defaultsOf(roleBindings, defaultRoleBindings, completedBinding),
];

/**
 * Creates the default roles and bindings, and restores rules and subjects that were removed from them. Additions are
 * kept. The annotation `rbac.authorization.kubernetes.io/autoupdate: "false"` opts an object out.
 */
export const defaultRolesController: Controller = {
  name: 'default-roles',
  watches: [
    ...defaults.map(({ watch }) => watch),
    {
      resource: namespaces.resource,
      keys: ({ metadata }) => (metadata.name === 'kube-system' ? [roles.resource, roleBindings.resource] : []),
    },
  ],
  initialKeys: defaults.map(({ watch }) => watch.resource),
  reconcile: (view, key): Plan => ({
    writes: defaults.find(({ watch }) => watch.resource === key)?.writes(view) ?? [],
  }),
};

function defaultsOf<T extends ApiObject>(
  kind: Kind<T>,
  wanted: readonly T[],
  completed: (found: Stored<T>, wanted: T) => Stored<T> | undefined,
): { readonly watch: Controller['watches'][number]; writes(view: View): readonly Write[] } {
  const { namespaced, resource } = kind;
  const names = new Set(wanted.map(({ metadata }) => metadata.name));
  return {
    watch: { resource, keys: ({ metadata }) => (names.has(metadata.name) ? [resource] : []) },
    writes: (view) =>
      namespaced && view.of(namespaces).get('kube-system') === undefined
        ? []
        : wanted.flatMap((object) => writes(kind, object, view.of(kind), completed)),
  };
}

function writes<T extends ApiObject>(
  { resource }: Kind<T>,
  wanted: T,
  present: { get(name: string): Stored<T> | undefined },
  completed: (found: Stored<T>, wanted: T) => Stored<T> | undefined,
): readonly Write[] {
  const found = present.get(keyOf(wanted.metadata.namespace, wanted.metadata.name ?? ''));
  if (found === undefined) return [{ kind: 'create', resource, object: wanted }];
  const { annotations, deletionTimestamp, labels, uid } = found.metadata;
  if (deletionTimestamp !== undefined || annotations?.[autoupdateAnnotation] === 'false') return [];
  const next = completed(found, wanted);
  // The `roleRef` of a binding is immutable, so the binding is deleted and created again.
  if (next === undefined) return [{ kind: 'delete', resource, key: objectKey(found), uid }];
  const metadata = {
    ...found.metadata,
    annotations: { ...wanted.metadata.annotations, ...annotations },
    labels: { ...labels, ...wanted.metadata.labels },
  };
  const object = { ...next, metadata };
  return sameValue(object, found) ? [] : [{ kind: 'update', resource, object }];
}

function completedRole(found: Stored<ClusterRole>, { aggregationRule, rules = [] }: ClusterRole): Stored<ClusterRole> {
  if (aggregationRule !== undefined) {
    const selectors = found.aggregationRule?.clusterRoleSelectors ?? [];
    const missing = (aggregationRule.clusterRoleSelectors ?? []).filter(
      (wanted) => !selectors.some((selector) => sameValue(selector, wanted)),
    );
    return { ...found, aggregationRule: { clusterRoleSelectors: [...selectors, ...missing] } };
  }
  const missing = compactRules(missingRules(found.rules ?? [], rules));
  return missing.length === 0 ? found : { ...found, rules: [...(found.rules ?? []), ...missing] };
}

function completedBinding(
  found: Stored<ClusterRoleBinding>,
  { roleRef, subjects = [] }: ClusterRoleBinding,
): Stored<ClusterRoleBinding> | undefined {
  if (!sameValue(found.roleRef, roleRef)) return undefined;
  const present = found.subjects ?? [];
  const missing = subjects.filter((wanted) => !present.some((subject) => sameValue(subject, wanted)));
  return missing.length === 0 ? found : { ...found, subjects: [...present, ...missing] };
}
