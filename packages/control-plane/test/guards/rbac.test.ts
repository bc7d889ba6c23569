import {
  type Access,
  copyOfAnnotation,
  type PolicyRule,
  ruleAllows,
  sealAnnotation,
  serviceAccountGroups,
} from '@berth/api';
import { expect, test } from 'vitest';
import { boundNamespaces, cachedAuthorizer, rbacAuthorizer, rulesByRoles } from '../../src/authz/authorization.ts';
import { type GivenObjects, givenCache } from './given-cache.ts';

const pods = { verbs: ['list'], apiGroups: [''], resources: ['pods'] };
const urls = { verbs: ['get'], nonResourceURLs: ['/livez', '/metrics'] };
const metrics = { verb: 'get', path: '/metrics' };
const list = (fields: object = {}): Access => ({
  verb: 'list',
  path: '',
  resource: { group: '', version: 'v1', plural: 'pods', namespace: 'shop', ...fields },
});
const ann = { user: 'ann', groups: ['dev'] };

test.each<[PolicyRule, Access, boolean]>([
  [pods, list(), true],
  [pods, { ...list(), verb: 'delete' }, false],
  [pods, list({ group: 'apps' }), false],
  [pods, list({ plural: 'secrets' }), false],
  [pods, list({ subresource: 'exec' }), false],
  [{ ...pods, resources: ['secrets', 'pods/log'] }, list({ subresource: 'log' }), true],
  [{ ...pods, resourceNames: ['web'] }, list({ name: 'web' }), true],
  [{ ...pods, resourceNames: ['web'] }, list(), false],
  [urls, metrics, true],
  [urls, { ...metrics, path: '/metrics/more' }, false],
  [{ ...urls, nonResourceURLs: ['/berth/*'] }, metrics, false],
  [urls, { ...list(), verb: 'get' }, false],
])('the rule %j allows %j: %s', (rule, access, allowed) => {
  expect(ruleAllows(rule, access)).toBe(allowed);
});

/** One binding to a role that may list pods and read the metrics. */
function bound(namespace?: string, subject: object = { kind: 'User', name: 'ann' }, role = 'ClusterRole') {
  const kind = namespace === undefined ? 'ClusterRoleBinding' : 'RoleBinding';
  const binding = { kind, metadata: { name: 'b', namespace }, subjects: [subject], roleRef: { kind: role, name: 'r' } };
  const objects: GivenObjects = {
    namespaces: ['bank', 'shop'].map((name) => ({ metadata: { name } })),
    clusterRoles: [{ metadata: { name: 'r' }, rules: [pods, urls] }],
    [namespace === undefined ? 'clusterRoleBindings' : 'roleBindings']: [binding],
  };
  const cache = { ...givenCache(objects), synced: true };
  const options = { cache, newest: async () => undefined };
  return { authorize: rbacAuthorizer(options), cache, objects, rulesOf: rulesByRoles(options) };
}

test.each([
  [{ kind: 'Group', name: 'dev' }, 'ann', true],
  [{ kind: 'Group', name: 'ann' }, 'ann', false],
  [{ kind: 'User', name: 'dev' }, 'ann', false],
  [{ kind: 'ServiceAccount', name: 'app' }, 'system:serviceaccount:shop:app', true],
  [{ kind: 'ServiceAccount', name: 'app', namespace: 'bank' }, 'system:serviceaccount:shop:app', false],
])('a binding for %j applies to %s of the group dev: %s', async (subject, user, allowed) => {
  expect(await bound('shop', subject).authorize({ ...ann, user }, list())).toMatchObject({ allowed });
});

test('a RoleBinding applies only in its namespace, and not to paths', async () => {
  const { authorize, cache, rulesOf } = bound('shop');
  const reason = 'RBAC: allowed by RoleBinding "shop/b" of ClusterRole "r"';
  expect(await authorize(ann, list())).toEqual({ allowed: true, isNamespaced: true, reason });
  expect(await authorize(ann, list({ namespace: 'bank' }))).toEqual({ allowed: false });
  expect(await authorize(ann, list({ plural: 'secrets' }))).toEqual({ allowed: false });
  expect(await rulesOf(ann, 'shop')).toEqual({ rules: [pods], isComplete: true });
  expect(boundNamespaces(cache, ann)).toEqual(['shop']);
  expect(await bound('undefined').authorize(ann, list({ namespace: undefined }))).toEqual({ allowed: false });
});

test('a ClusterRoleBinding applies everywhere', async () => {
  const { cache, rulesOf } = bound();
  expect((await rulesOf(ann, 'bank')).rules).toEqual([pods, urls]);
  expect(await rulesOf({ user: 'bob', groups: [] }, 'bank')).toEqual({ rules: [], isComplete: true });
  expect(boundNamespaces(cache, ann)).toEqual([]);
});

test('a binding grants what its role has now', async () => {
  const { authorize, objects, rulesOf } = bound('shop', undefined, 'Role');
  expect(await authorize(ann, list())).toEqual({ allowed: false, reason: expect.stringContaining('does not exist') });
  expect(await rulesOf(ann, 'shop')).toEqual({ rules: [], isComplete: false });
  const metadata = { namespace: 'shop', name: 'r' };
  objects.roles = [{ metadata, rules: [pods] }];
  expect(await authorize(ann, list())).toMatchObject({ allowed: true });
  objects.roles = [{ metadata }];
  expect(await authorize(ann, list())).toEqual({ allowed: false });
});

test('a node is denied although a binding names it', async () => {
  const [{ authorize, rulesOf }, node] = [bound(), { ...ann, groups: ['system:nodes'] }];
  expect(await authorize(node, list())).toMatchObject({ allowed: false });
  expect((await rulesOf(node, 'shop')).rules).toEqual([]);
});

test.each(['system:masters', 'system:servers'])('%s may do everything', async (group) => {
  const [{ authorize, cache, rulesOf }, who] = [bound('shop'), { ...ann, groups: [group] }];
  const { rules } = await rulesOf(who, 'bank');
  expect([list(), metrics].map((access) => rules.some((rule) => ruleAllows(rule, access)))).toEqual([true, true]);
  expect(await authorize(who, metrics)).toEqual({ allowed: true });
  expect(cachedAuthorizer(cache, who)(metrics, undefined)).toEqual({ allowed: true });
  expect(cachedAuthorizer(cache, who)(metrics, 'system:serviceaccount:shop:app')).toEqual({ allowed: false });
  expect(boundNamespaces(cache, who)).toEqual([]);
});

test('a service account has the rights of its groups', () => {
  const groups = ['system:serviceaccounts', 'system:serviceaccounts:shop'];
  expect(serviceAccountGroups('shop')).toEqual(groups);
  for (const name of [...groups, 'system:authenticated']) {
    const authorize = cachedAuthorizer(bound(undefined, { kind: 'Group', name }).cache, ann);
    expect(authorize(metrics, 'system:serviceaccount:shop:app')).toMatchObject({ allowed: true });
  }
});

test('only a denial waits for the newest state, and nothing is allowed before the roles are loaded', async () => {
  const { authorize, cache } = bound('shop');
  const waiting = rbacAuthorizer({ cache, newest: () => Promise.reject(new Error('waited')) });
  expect(await waiting(ann, list())).toMatchObject({ allowed: true });
  expect(await waiting(ann, metrics, 'cached')).toEqual({ allowed: false });
  await expect(waiting(ann, metrics)).rejects.toThrow('waited');
  cache.synced = false;
  await expect(authorize(ann, list())).rejects.toThrow('has not loaded the RBAC roles');
});

test('a copy has the bindings of its source while they exist, and none of its own', async () => {
  const source = JSON.stringify({ namespace: 'shop', namespaceUid: '1', name: 'a', uid: '2' });
  const copy = { metadata: { name: 'copy', annotations: { [sealAnnotation]: 'true', [copyOfAnnotation]: source } } };
  const decisions: boolean[] = [];
  for (const namespace of ['shop', 'bank', 'copy']) {
    const { authorize, cache, objects } = bound(namespace);
    objects.namespaces = [...(objects.namespaces ?? []), copy];
    decisions.push((await authorize(ann, list({ namespace: 'copy' }))).allowed);
    expect(boundNamespaces(cache, ann)).not.toContain('copy');
    objects.roleBindings = [];
    expect(await authorize(ann, list({ namespace: 'copy' }))).toMatchObject({ allowed: false });
  }
  expect(decisions).toEqual([true, false, false]);
});
