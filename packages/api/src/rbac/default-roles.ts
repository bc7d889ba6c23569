import { componentRules, leaderElectionRules } from './component-rules.ts';
import {
  adminRules,
  editRules,
  gatewayEditRules,
  gatewayViewRules,
  metricsRules,
  namespacePlanRules,
  nodeImageRules,
  plainRules,
  snapshotEditRules,
  snapshotViewRules,
  viewRules,
} from './default-rules.ts';
import type { ClusterRole } from './v1/cluster-role.ts';
import type { ClusterRoleBinding } from './v1/cluster-role-binding.ts';
import type { PolicyRule } from './v1/policy-rule.ts';
import type { Role } from './v1/role.ts';
import type { RoleBinding } from './v1/role-binding.ts';
import type { Subject } from './v1/subject.ts';

// The default roles and bindings of a cluster.

const apiVersion = 'rbac.authorization.k8s.io/v1';
/** If `false`, the cluster does not restore the defaults of the object. */
export const autoupdateAnnotation = 'rbac.authorization.kubernetes.io/autoupdate';
const annotations = { [autoupdateAnnotation]: 'true' };
const ownLabels = { 'kubernetes.io/bootstrapping': 'rbac-defaults' };

type Level = 'admin' | 'edit' | 'view';

function partOf(level: Level): Readonly<Record<string, string>> {
  return { [`rbac.authorization.k8s.io/aggregate-to-${level}`]: 'true' };
}

function role(name: string, rules: readonly PolicyRule[], labels: Readonly<Record<string, string>> = {}): ClusterRole {
  return {
    apiVersion,
    kind: 'ClusterRole',
    metadata: { name, annotations, labels: { ...ownLabels, ...labels } },
    rules,
  };
}

/** Aggregates the roles that are labelled for it, so that extensions can add permissions for their own kinds. */
function aggregatedRole(level: Level, labels?: Readonly<Record<string, string>>): ClusterRole {
  return { ...role(level, [], labels), aggregationRule: { clusterRoleSelectors: [{ matchLabels: partOf(level) }] } };
}

export const defaultClusterRoles: readonly ClusterRole[] = [
  aggregatedRole('admin'),
  aggregatedRole('edit', partOf('admin')),
  aggregatedRole('view', partOf('edit')),
  role('berth:gateway-editor', gatewayEditRules, partOf('edit')),
  role('berth:gateway-viewer', gatewayViewRules, partOf('view')),
  role('berth:snapshot-editor', snapshotEditRules, partOf('edit')),
  role('berth:snapshot-viewer', snapshotViewRules, partOf('view')),
  role('berth:namespace-planner', namespacePlanRules, partOf('edit')),
  role('berth:node-images', nodeImageRules, partOf('edit')),
  role('system:aggregate-to-admin', adminRules, partOf('admin')),
  role('system:aggregate-to-edit', editRules, partOf('edit')),
  role('system:aggregate-to-view', viewRules, partOf('view')),
  role('system:aggregated-metrics-reader', metricsRules, { ...partOf('admin'), ...partOf('edit'), ...partOf('view') }),
  ...Object.entries({ ...plainRules, ...componentRules }).map(([name, rules]) => role(name, rules)),
];

const boundGroups: Readonly<Record<string, readonly string[]>> = {
  'berth:timeline-viewer': ['system:authenticated'],
  'berth:search-viewer': ['system:authenticated'],
  'berth:export-viewer': ['system:authenticated'],
  'cluster-admin': ['system:masters'],
  'system:basic-user': ['system:authenticated'],
  'system:cluster-trust-bundle-discovery': ['system:serviceaccounts'],
  'system:discovery': ['system:authenticated'],
  'berth:policy-viewer': ['system:authenticated'],
  'berth:health-viewer': ['system:authenticated'],
  'system:monitoring': ['system:monitoring'],
  'system:public-info-viewer': ['system:authenticated', 'system:unauthenticated'],
  'system:service-account-issuer-discovery': ['system:serviceaccounts'],
};

const user = (name: string): Subject => ({ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name });
const account = (name: string): Subject => ({ kind: 'ServiceAccount', name, namespace: 'kube-system' });

/** A binding has the name of its role. */
function binding(name: string, subjects: readonly Subject[]): ClusterRoleBinding {
  return {
    apiVersion,
    kind: 'ClusterRoleBinding',
    metadata: { name, annotations, labels: ownLabels },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name },
    subjects,
  };
}

export const defaultClusterRoleBindings: readonly ClusterRoleBinding[] = [
  ...Object.entries(boundGroups).map(([name, groups]) =>
    binding(
      name,
      groups.map((group) => ({ apiGroup: 'rbac.authorization.k8s.io', kind: 'Group', name: group })),
    ),
  ),
  binding('system:kube-controller-manager', [user('system:kube-controller-manager')]),
  binding('system:kube-dns', [account('kube-dns')]),
  binding('system:kube-scheduler', [user('system:kube-scheduler')]),
  binding('system:node', []),
  binding('system:node-proxier', [user('system:kube-proxy')]),
  binding('system:volume-scheduler', [user('system:kube-scheduler')]),
  // Autoscalers query metrics adapters as this account, and the adapters check its permissions.
  binding('system:controller:horizontal-pod-autoscaler', [account('horizontal-pod-autoscaler')]),
];

const inSystem = (name: string): Role['metadata'] => ({
  name,
  namespace: 'kube-system',
  annotations,
  labels: ownLabels,
});
const leaderElectingComponents = ['kube-controller-manager', 'kube-scheduler'];

export const defaultRoles: readonly Role[] = leaderElectingComponents.map((component) => ({
  apiVersion,
  kind: 'Role',
  metadata: inSystem(`system::leader-locking-${component}`),
  rules: leaderElectionRules(component),
}));

function roleBinding(name: string, role: string, subjects: readonly Subject[]): RoleBinding {
  const roleRef = { apiGroup: 'rbac.authorization.k8s.io', kind: 'Role', name: role };
  return { apiVersion, kind: 'RoleBinding', metadata: inSystem(name), roleRef, subjects };
}

export const defaultRoleBindings: readonly RoleBinding[] = [
  ...leaderElectingComponents.map((component) => {
    const name = `system::leader-locking-${component}`;
    const others = component === 'kube-controller-manager' ? [account('leader-election-controller')] : [];
    return roleBinding(name, name, [user(`system:${component}`), account(component), ...others]);
  }),
  roleBinding(
    'system::extension-apiserver-authentication-reader',
    'extension-apiserver-authentication-reader',
    leaderElectingComponents.map((component) => user(`system:${component}`)),
  ),
];
