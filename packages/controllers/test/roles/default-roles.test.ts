import { type ClusterRole, type ClusterRoleBinding, type PolicyRule, ruleAllows, type Stored } from '@berth/api';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops, runTwice } from '../../../../test/support/controllers/loops.ts';
import { defaultRolesController } from '../../src/roles/default-roles-controller.ts';
import { roleAggregationController } from '../../src/roles/role-aggregation-controller.ts';

const roles = 'clusterroles.rbac.authorization.k8s.io';
const bindings = 'clusterrolebindings.rbac.authorization.k8s.io';
let cluster: FakeCluster;
let loops: Loops;

beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [defaultRolesController, roleAggregationController]);
  loops.settle();
});

function role(name: string): Stored<ClusterRole> | undefined {
  return cluster.get<Stored<ClusterRole>>(roles, name);
}

function allows(name: string, verb: string, plural: string, group = ''): boolean {
  const resource = { group, version: 'v1', plural };
  return (role(name)?.rules ?? []).some((rule) => ruleAllows(rule, { verb, path: '', resource }));
}

function newRole(name: string, rules: readonly PolicyRule[], labels: Readonly<Record<string, string>>): void {
  cluster.create(roles, {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRole',
    metadata: { name, labels },
    rules,
  } as never);
}

test('view reads, edit also changes and reads secrets, admin also gives roles', () => {
  expect(allows('view', 'list', 'pods')).toBe(true);
  expect(allows('view', 'get', 'secrets')).toBe(false);
  expect(allows('view', 'create', 'pods')).toBe(false);
  expect(allows('edit', 'get', 'secrets')).toBe(true);
  expect(allows('edit', 'patch', 'deployments', 'apps')).toBe(true);
  expect(allows('edit', 'create', 'rolebindings', 'rbac.authorization.k8s.io')).toBe(false);
  expect(allows('admin', 'list', 'pods')).toBe(true);
  expect(allows('admin', 'create', 'rolebindings', 'rbac.authorization.k8s.io')).toBe(true);
  expect(allows('admin', 'delete', 'namespaces')).toBe(false);
  expect(allows('admin', 'get', 'nodes')).toBe(false);
});

test('a role labelled for view is aggregated into view, edit and admin until it is deleted', () => {
  const rules = [{ apiGroups: ['example.org'], resources: ['boats'], verbs: ['get'] }];
  newRole('boats', rules, { 'rbac.authorization.k8s.io/aggregate-to-view': 'true' });
  loops.settle();
  for (const level of ['view', 'edit', 'admin']) expect(allows(level, 'get', 'boats', 'example.org')).toBe(true);
  cluster.delete(roles, 'boats');
  loops.settle();
  for (const level of ['view', 'edit', 'admin']) expect(allows(level, 'get', 'boats', 'example.org')).toBe(false);
});

test('a role with two selectors has the rules of what either selects', () => {
  for (const name of ['boats', 'cars', 'trains'])
    newRole(name, [{ apiGroups: [''], resources: [name], verbs: ['get'] }], { about: name });
  const clusterRoleSelectors = ['boats', 'trains'].map((about) => ({ matchLabels: { about } }));
  cluster.create(roles, { metadata: { name: 'travel' }, aggregationRule: { clusterRoleSelectors } });
  loops.settle();
  expect(role('travel')?.rules?.flatMap(({ resources }) => resources)).toEqual(['boats', 'trains']);
});

test('rules and subjects removed from a default role or binding are restored, and additions are kept', () => {
  const added = { nonResourceURLs: ['/own'], verbs: ['get'] };
  cluster.edit(roles, 'system:discovery', () => ({ rules: [added] }));
  cluster.edit(bindings, 'system:discovery', () => ({ subjects: [] }));
  cluster.delete(roles, 'system:basic-user');
  loops.settle();
  const rules = role('system:discovery')?.rules ?? [];
  expect(rules[0]).toEqual(added);
  expect(rules.some((rule) => ruleAllows(rule, { verb: 'get', path: '/apis/apps' }))).toBe(true);
  expect(cluster.get<Stored<ClusterRoleBinding>>(bindings, 'system:discovery')?.subjects).toMatchObject([
    { kind: 'Group', name: 'system:authenticated' },
  ]);
  expect(role('system:basic-user')).toBeDefined();
});

test('a default role with autoupdate disabled is left unchanged', () => {
  cluster.edit(roles, 'system:discovery', ({ metadata }) => ({
    rules: [],
    metadata: { ...metadata, annotations: { 'rbac.authorization.kubernetes.io/autoupdate': 'false' } },
  }));
  loops.settle();
  expect(role('system:discovery')?.rules).toEqual([]);
});

test('nothing is written when all defaults are in place', () => {
  for (const key of [roles, bindings]) expect(runTwice(cluster, defaultRolesController, key).writes).toEqual([]);
  for (const key of ['admin', 'edit', 'view', 'cluster-admin'])
    expect(runTwice(cluster, roleAggregationController, key).writes).toEqual([]);
});

test('the roles for leader election are created once kube-system exists', () => {
  const [resource, key] = ['roles.rbac.authorization.k8s.io', 'kube-system/system::leader-locking-kube-scheduler'];
  expect(cluster.get(resource, key)).toBeUndefined();
  cluster.create('namespaces', { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'kube-system' } });
  loops.settle();
  expect(cluster.get(resource, key)).toMatchObject({
    rules: expect.arrayContaining([expect.objectContaining({ resourceNames: ['kube-scheduler'] })]),
  });
  expect(cluster.get('rolebindings.rbac.authorization.k8s.io', key)).toMatchObject({ roleRef: { kind: 'Role' } });
});

test('no binding gives nodes the role system:node, and a namespace administrator may grant the group extensions', () => {
  expect(allows('system:node', 'list', 'secrets')).toBe(true);
  expect(cluster.get<Stored<ClusterRoleBinding>>(bindings, 'system:node')?.subjects ?? []).toEqual([]);
  expect(allows('admin', 'create', 'ingresses', 'extensions')).toBe(true);
});
