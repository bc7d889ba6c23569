import {
  type Access,
  type ClusterRole,
  type ClusterRoleBinding,
  type PolicyRule,
  type Role,
  type RoleBinding,
  resources,
  ruleAllows,
} from '@berth/api';
import type { Requester } from '@berth/registry';
import { realWorld } from '@berth/world';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Authorize } from '../../src/authz/access.ts';
import { rbacAuthorizer, rulesByRoles } from '../../src/authz/authorization.ts';
import { newestState } from '../../src/authz/newest-state.ts';
import { openServer, type ServerFixture } from '../http/server-fixture.ts';

const group = 'rbac.authorization.k8s.io';
const rbac = `/apis/${group}/v1`;

let server: ServerFixture;
let authorize: Authorize;
beforeAll(async () => {
  server = await openServer();
  const { cache, store } = server;
  authorize = rbacAuthorizer({ cache, newest: newestState({ cache, store, world: realWorld }) });
});
afterAll(() => server[Symbol.asyncDispose]());

const words = {
  verbs: ['get', 'list', 'create'],
  groups: ['', 'apps'],
  resources: ['pods', 'pods/log', 'secrets'],
  names: ['a', 'b'],
  namespaces: ['default', 'team'],
  paths: ['/metrics', '/berth/v1/nodes'],
  people: ['jane', 'system:serviceaccount:team:app'],
  teams: ['dev', 'system:serviceaccounts:team'],
} as const;

const some = <T>(values: readonly T[], minLength = 1) => fc.uniqueArray(fc.constantFrom(...values), { minLength });
const rule: fc.Arbitrary<PolicyRule> = fc.oneof(
  fc.record({
    verbs: some([...words.verbs, '*']),
    apiGroups: some([...words.groups, '*']),
    resources: some([...words.resources, '*', '*/log']),
    resourceNames: some(words.names, 0),
  }),
  fc.record({ verbs: some([...words.verbs, '*']), nonResourceURLs: some([...words.paths, '/berth/*', '*']) }),
);
const subject = fc.oneof(
  fc.record({ kind: fc.constant('User'), apiGroup: fc.constant(group), name: fc.constantFrom(...words.people) }),
  fc.record({ kind: fc.constant('Group'), apiGroup: fc.constant(group), name: fc.constantFrom(...words.teams) }),
  fc.constant({ kind: 'ServiceAccount', name: 'app', namespace: 'team' }),
);
/** Charts leave out the namespace where it is the binding's own. */
const localSubject = fc.oneof(subject, fc.constant({ kind: 'ServiceAccount', name: 'app' }));

interface World {
  readonly clusterRoles: readonly Pick<ClusterRole, 'metadata' | 'rules'>[];
  readonly roles: readonly Pick<Role, 'metadata' | 'rules'>[];
  readonly clusterRoleBindings: readonly Pick<ClusterRoleBinding, 'metadata' | 'roleRef' | 'subjects'>[];
  readonly roleBindings: readonly Pick<RoleBinding, 'metadata' | 'roleRef' | 'subjects'>[];
}

const named = <T extends object>(objects: fc.Arbitrary<T>) =>
  fc
    .array(objects, { maxLength: 3 })
    .map((all) => all.map((object, at) => ({ ...object, metadata: { name: `n${at}` } })));
const inNamespaces = <T extends object>(objects: fc.Arbitrary<T>) =>
  fc
    .array(fc.tuple(objects, fc.constantFrom(...words.namespaces)), { maxLength: 4 })
    .map((all) =>
      all.map(([object, namespace], at) => ({ ...object, metadata: { name: `n${at % 2}-${at}`, namespace } })),
    );
const refersTo = (kinds: readonly string[]) =>
  fc.record({
    apiGroup: fc.constant(group),
    kind: fc.constantFrom(...kinds),
    name: fc.constantFrom('n0', 'n1', 'n0-0', 'n1-1'),
  });
const world: fc.Arbitrary<World> = fc.record({
  clusterRoles: named(fc.record({ rules: fc.array(rule, { maxLength: 3 }) })),
  roles: inNamespaces(
    fc.record({
      rules: fc.array(
        rule.filter(({ resources: asked }) => asked !== undefined),
        { maxLength: 3 },
      ),
    }),
  ),
  clusterRoleBindings: named(
    fc.record({ roleRef: refersTo(['ClusterRole']), subjects: fc.array(subject, { maxLength: 2 }) }),
  ),
  roleBindings: inNamespaces(
    fc.record({ roleRef: refersTo(['ClusterRole', 'Role']), subjects: fc.array(localSubject, { maxLength: 2 }) }),
  ),
});

const requesters: readonly Requester[] = [
  { user: 'jane', groups: ['dev', 'system:authenticated'] },
  { user: 'joe', groups: ['dev'] },
  { user: 'system:serviceaccount:team:app', groups: ['system:serviceaccounts', 'system:serviceaccounts:team'] },
];

const accesses: readonly Access[] = [
  ...words.paths.map((path) => ({ verb: 'get', path })),
  ...words.verbs.flatMap((verb) =>
    words.groups.flatMap((inGroup) =>
      words.resources.flatMap((resource) =>
        [undefined, ...words.namespaces].flatMap((namespace) =>
          [undefined, ...words.names].map((name): Access => {
            const [plural = '', subresource] = resource.split('/');
            const place = namespace === undefined ? {} : { namespace };
            const about = {
              ...place,
              ...(name === undefined ? {} : { name }),
              ...(subresource === undefined ? {} : { subresource }),
            };
            return { verb, path: '', resource: { group: inGroup, version: 'v1', plural, ...about } };
          }),
        ),
      ),
    ),
  ),
];

/** A naive reference implementation of Kubernetes' documented RBAC rules. */
function referenceDecision(
  { clusterRoleBindings, clusterRoles, roleBindings, roles }: World,
  who: Requester,
  access: Access,
): boolean {
  const isMeant = ({ metadata, subjects = [] }: Pick<RoleBinding, 'metadata' | 'subjects'>): boolean =>
    subjects.some(({ kind, name, namespace = metadata.namespace }) => {
      if (kind === 'User') return who.user === name;
      if (kind === 'Group') return who.groups.includes(name);
      return who.user === `system:serviceaccount:${namespace}:${name}`;
    });
  const given = [
    ...clusterRoleBindings
      .filter(isMeant)
      .map(({ roleRef }) => clusterRoles.find(({ metadata }) => metadata.name === roleRef.name)),
    ...roleBindings
      .filter((binding) => binding.metadata.namespace === access.resource?.namespace && isMeant(binding))
      .map(({ metadata: { namespace }, roleRef }) =>
        roleRef.kind === 'ClusterRole'
          ? clusterRoles.find(({ metadata }) => metadata.name === roleRef.name)
          : roles.find(({ metadata }) => metadata.name === roleRef.name && metadata.namespace === namespace),
      ),
  ];
  const has = (list: readonly string[] = [], word: string): boolean => list.includes('*') || list.includes(word);
  return given
    .flatMap((role) => role?.rules ?? [])
    .some((each) => {
      if (!has(each.verbs, access.verb)) return false;
      if (access.resource === undefined) {
        const { path } = access;
        return (
          has(each.nonResourceURLs, path) ||
          (path.startsWith('/berth/') && each.nonResourceURLs?.includes('/berth/*') === true)
        );
      }
      const { group: inGroup, name, plural, subresource } = access.resource;
      const full = subresource === undefined ? plural : `${plural}/${subresource}`;
      const isOfKind =
        has(each.resources, full) || (subresource === 'log' && each.resources?.includes('*/log') === true);
      const names = each.resourceNames ?? [];
      return (
        has(each.apiGroups, inGroup) && isOfKind && (names.length === 0 || (name !== undefined && names.includes(name)))
      );
    });
}

async function replaceAll(next: World): Promise<void> {
  for (const name of ['clusterRoles', 'roles', 'clusterRoleBindings', 'roleBindings'] as const) {
    const kind = resources[name];
    for (const { metadata } of server.cache.of(kind.resource).list()) {
      const place = metadata.namespace === undefined ? '' : `/namespaces/${metadata.namespace}`;
      await server.call('DELETE', `${rbac}${place}/${kind.plural}/${metadata.name}`);
    }
    for (const object of next[name]) {
      const place = kind.namespaced ? `/namespaces/${(object.metadata as { namespace?: string }).namespace}` : '';
      const { code, text } = await server.call('POST', `${rbac}${place}/${kind.plural}`, object);
      expect([code, text]).toEqual([201, expect.anything()]);
    }
  }
}

describe('roles', () => {
  test('match the reference implementation for any roles and bindings', async () => {
    await server.call('POST', '/api/v1/namespaces', { metadata: { name: 'team' } });
    await fc.assert(
      fc.property(world, async (next) => {
        await replaceAll(next);
        await server.cache.waitFor(server.store.status().revision);
        const newest = async (): Promise<void> => undefined;
        const ask = rbacAuthorizer({ cache: server.cache, newest });
        const list = rulesByRoles({ cache: server.cache, newest });
        const wrong: unknown[] = [];
        for (const who of requesters) {
          const lists = new Map<string | undefined, readonly PolicyRule[]>();
          for (const namespace of words.namespaces) lists.set(namespace, (await list(who, namespace)).rules);
          for (const access of accesses) {
            const wanted = referenceDecision(next, who, access);
            if ((await ask(who, access)).allowed !== wanted) wrong.push([who.user, access, { wanted }]);
            // What `kubectl auth can-i --list` shows: the rules for one namespace and for non-resource URLs.
            const servingCa = lists.get(access.resource === undefined ? 'team' : access.resource.namespace);
            const isShown = servingCa?.some((rule) => ruleAllows(rule, access)) ?? wanted;
            if (isShown !== wanted) wrong.push([who.user, access, { wanted, isShown }]);
          }
        }
        expect(wrong).toEqual([]);
      }),
      { numRuns: 200 },
    );
  });

  test('a permission applies as soon as its binding is stored', async () => {
    await replaceAll({ clusterRoles: [], clusterRoleBindings: [], roles: [], roleBindings: [] });
    const access = { verb: 'get', path: '/metrics' };
    const eve = { user: 'eve', groups: [] };
    expect(await authorize(eve, access)).toEqual({ allowed: false });
    const subjects = [{ kind: 'User', name: 'eve' }];
    const roleRef = { kind: 'ClusterRole', name: 'meter' };
    await server.call('POST', `${rbac}/clusterrolebindings`, { metadata: { name: 'eve' }, roleRef, subjects });
    expect(await authorize(eve, access)).toEqual({
      allowed: false,
      reason: 'RBAC: ClusterRoleBinding "eve" names ClusterRole "meter", which does not exist',
    });
    const rules = [{ nonResourceURLs: ['/metrics'], verbs: ['get'] }];
    await server.call('POST', `${rbac}/clusterroles`, { metadata: { name: 'meter' }, rules });
    expect(await authorize(eve, access)).toMatchObject({ allowed: true });
  });

  test.each([
    ['system:masters', true],
    ['system:servers', true],
    ['system:nodes', false],
    ['dev', false],
  ])('without any role, the group %s may do everything: %s', async (own, allowed) => {
    const access = { verb: 'get', path: '/api/v1/pods' };
    expect(await authorize({ user: 'x', groups: [own] }, access)).toMatchObject({ allowed });
  });
});
