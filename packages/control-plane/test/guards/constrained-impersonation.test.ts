import { type Access, type PolicyRule, selfSubjectAccessReview } from '@berth/api';
import { expect, test } from 'vitest';
import { rbacAuthorizer } from '../../src/authz/authorization.ts';
import { impersonated } from '../../src/rest/impersonation.ts';
import { openServer } from '../http/server-fixture.ts';
import { givenCache } from './given-cache.ts';

const guest = { user: 'guest', groups: [] };
const account = 'system:serviceaccount:shop:app';
const rule = (verb: string, resource = '*', group = '*'): PolicyRule => ({
  verbs: [verb],
  apiGroups: [group],
  resources: [resource],
});
const identity = (mode: string, resource?: string) => rule(`impersonate:${mode}`, resource, 'authentication.k8s.io');
const [users, accounts] = [identity('user-info'), identity('serviceaccount')];
const access = (verb: string, plural: string, namespace = 'shop'): Access => ({
  verb,
  path: '',
  resource: { group: '', version: 'v1', plural, namespace },
});

/** The guest has `everywhere` and `inShop`. Ann may list everything, get every path and review her access. */
function authorizer(everywhere: readonly PolicyRule[], inShop: readonly PolicyRule[] = []) {
  const reader = [rule('list'), rule('create', 'selfsubjectaccessreviews'), { verbs: ['get'], nonResourceURLs: ['*'] }];
  const binding = (name: string, user: string, namespace?: string) => ({
    kind: namespace === undefined ? 'ClusterRoleBinding' : 'RoleBinding',
    metadata: { name, namespace },
    subjects: [{ kind: 'User', name: user }],
    roleRef: { kind: 'ClusterRole', name },
  });
  const cache = givenCache({
    clusterRoles: Object.entries({ everywhere, inShop, reader }).map(([name, rules]) => ({
      metadata: { name },
      rules,
    })),
    clusterRoleBindings: [binding('everywhere', 'guest'), binding('reader', 'ann')],
    roleBindings: [binding('inShop', 'guest', 'shop')],
  });
  return rbacAuthorizer({ cache: { ...cache, synced: true }, newest: async () => undefined });
}

test.each<[Record<string, string>, PolicyRule, string | undefined]>([
  [{ user: 'ann' }, users, 'user-info'],
  [{ user: 'ann', group: 'dev', uid: '7', 'extra-example.com%2fscope': 'a' }, users, 'user-info'],
  [{ user: account }, accounts, 'serviceaccount'],
  [{ user: 'ann' }, rule('*'), undefined],
  [{ user: 'ann' }, rule('impersonate', 'users', ''), undefined],
  [{ user: 'ann' }, rule('impersonate:user-info', 'users', ''), 'Forbidden'],
  [{ user: 'ann' }, { ...users, resourceNames: ['bob'] }, 'Forbidden'],
  [{ user: 'ann' }, accounts, 'Forbidden'],
  [{ user: 'ann', group: 'dev' }, identity('user-info', 'users'), 'Forbidden'],
  [{ user: 'ann', group: 'dev, system:masters' }, users, 'Forbidden'],
  [{ user: 'ann', group: 'system:servers' }, users, 'Forbidden'],
  [{ user: 'ann', group: '' }, users, 'Forbidden'],
  [{ user: 'ann', 'extra-scope': 'a', 'extra-example.com%2fscope': 'a' }, users, 'Forbidden'],
  [{ user: 'system:node:n1' }, users, 'Forbidden'],
  [{ user: account }, users, 'Forbidden'],
  [{ user: account, group: 'dev' }, accounts, 'Forbidden'],
])('impersonating %j with the rule %j: %s', async (wanted, given, outcome) => {
  const headers = Object.fromEntries(Object.entries(wanted).map(([key, value]) => [`impersonate-${key}`, value]));
  const found = await impersonated(authorizer([given]), guest, headers).then(
    ({ constraint }) => constraint?.mode,
    ({ reason }) => reason,
  );
  expect(found).toBe(outcome);
});

test('an access needs the permissions of both users, and has the narrower scope', async () => {
  const inShop = ['list', 'delete'].map((verb) => rule(`impersonate-on:user-info:${verb}`, 'pods'));
  const authorize = authorizer(
    [
      users,
      rule('list'),
      rule('impersonate-on:serviceaccount:list'),
      rule('impersonate-on:user-info:list', 'services'),
    ],
    inShop,
  );
  const ann = await impersonated(authorize, guest, { 'impersonate-user': 'ann' });
  expect(await authorize(ann, access('list', 'pods'))).toMatchObject({ allowed: true, isNamespaced: true });
  expect(await authorize(ann, access('list', 'services'))).toStrictEqual({ allowed: true, reason: expect.any(String) });
  for (const other of [access('list', 'secrets'), access('list', 'pods', 'bank'), access('delete', 'pods')])
    expect(await authorize(ann, other)).toMatchObject({ allowed: false });
});

test('the constraint limits requests and the results of a search, but not the answer of an access review', async () => {
  const verb = 'impersonate-on:user-info';
  const authorize = authorizer([
    users,
    rule(`${verb}:list`, 'configmaps'),
    rule(`${verb}:create`),
    { verbs: [`${verb}:get`], nonResourceURLs: ['*'] },
  ]);
  await using server = await openServer({ authorize });
  using _served = server.registry.typed.kinds.add(selfSubjectAccessReview);
  for (const plural of ['configmaps', 'secrets'])
    await server.call('POST', `/api/v1/namespaces/default/${plural}`, { metadata: { name: `found-${plural}` } });
  await server.cache.waitFor(server.store.status().revision);
  const asAnn = (path: string, body?: object) =>
    server.call(body ? 'POST' : 'GET', path, body, { authorization: 'Bearer guest', 'impersonate-user': 'ann' });
  expect((await asAnn('/api/v1/configmaps')).code).toBe(200);
  expect((await asAnn('/api/v1/secrets')).json).toMatchObject({
    code: 403,
    message: expect.stringContaining(`"guest" lacks the verb "${verb}:list"`),
  });
  expect(new Set((await asAnn('/berth/v1/search?q=found')).text.match(/found-\w+/g))).toEqual(
    new Set(['found-configmaps']),
  );
  const spec = { resourceAttributes: { verb: 'list', resource: 'secrets', fieldSelector: { rawSelector: 'type=a' } } };
  const review = await asAnn('/apis/authorization.k8s.io/v1/selfsubjectaccessreviews?fieldValidation=Strict', { spec });
  expect(review.json).toMatchObject({ spec, status: { allowed: true } });
});
