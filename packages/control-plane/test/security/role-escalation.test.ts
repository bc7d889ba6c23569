import { expect, test } from 'vitest';
import { admin, openTestRegistry } from '../../../../test/support/registry/registry-fixture.ts';
import type { Authorize } from '../../src/authz/access.ts';
import { roleEscalation } from '../../src/authz/role-escalation.ts';
import type { RoleCache } from '../../src/authz/role-grants.ts';

const apiGroup = 'rbac.authorization.k8s.io';
const reading = (resource: string) => [{ verbs: ['get'], apiGroups: [''], resources: [resource] }];
const bindingOf = (name: string) => ({ roleRef: { apiGroup, kind: 'ClusterRole', name } });
const collecting = { aggregationRule: { clusterRoleSelectors: [{ matchLabels: { any: 'thing' } }] } };

/** The requester may read pods. */
const cache = {
  of: () => ({
    by: () => [{ kind: 'ClusterRoleBinding', metadata: { name: 'own' }, ...bindingOf('pods') }],
    get: () => ({ metadata: {}, rules: reading('pods') }),
  }),
} as unknown as RoleCache;

test.each<[string, string, object, string | undefined]>([
  ['roles', 'for pods', { rules: reading('pods') }, undefined],
  ['roles', 'for secrets', { rules: reading('secrets') }, 'escalate'],
  ['clusterroles', 'for pods', { rules: reading('pods') }, undefined],
  ['clusterroles', 'for secrets', { rules: reading('secrets') }, 'escalate'],
  ['clusterroles', 'that collect others', collecting, 'escalate'],
  ['rolebindings', 'for pods', bindingOf('pods'), undefined],
  ['rolebindings', 'for secrets', bindingOf('secrets'), 'bind'],
  ['clusterrolebindings', 'for pods', bindingOf('pods'), undefined],
  ['clusterrolebindings', 'for secrets', bindingOf('secrets'), 'bind'],
])(
  'a user who may read pods needs escalate or bind only to grant more: %s %s',
  async (plural, _what, fields, needed) => {
    let granted = '';
    const authorize: Authorize = async (_requester, { verb }) =>
      verb === granted ? { allowed: true, reason: '' } : { allowed: false, reason: '' };
    await using engine = await openTestRegistry({ admission: () => [roleEscalation(cache, authorize)] });
    const { registry } = engine;
    for (const name of ['pods', 'secrets'])
      await registry.create(`clusterroles.${apiGroup}`, undefined, { metadata: { name }, rules: reading(name) }, admin);
    const context = { ...admin, requester: { user: 'ann', groups: [] }, dryRun: true };
    const namespace = plural.startsWith('cluster') ? undefined : 'default';
    for (granted of ['nothing', 'escalate', 'bind']) {
      const made = registry.create(
        `${plural}.${apiGroup}`,
        namespace,
        { metadata: { name: 'new' }, ...fields },
        context,
      );
      if (needed === undefined || needed === granted) await expect(made).resolves.toBeDefined();
      else await expect(made).rejects.toThrow('attempting to grant RBAC permissions not currently held');
    }
  },
);

/** The Roles `pods` and `secrets`. The user may bind the Role `lent`, and only in this namespace. */
async function withRoles() {
  const authorize: Authorize = async (_requester, { resource, verb }) =>
    verb === 'bind' && resource?.name === 'lent' && resource.namespace === 'default'
      ? { allowed: true }
      : { allowed: false };
  const engine = await openTestRegistry({ admission: () => [roleEscalation(cache, authorize)] });
  for (const name of ['pods', 'secrets'])
    await engine.registry.create(`roles.${apiGroup}`, 'default', { metadata: { name }, rules: reading(name) }, admin);
  return engine;
}

const ann = { ...admin, requester: { user: 'ann', groups: [] } };

test('an update cannot add a permission, but the finalizers of any role may change, and it may be deleted', async () => {
  await using engine = await withRoles();
  const ref = (name: string) => ({ resource: `roles.${apiGroup}`, namespace: 'default', name });
  const update = (name: string) =>
    engine.registry.update(
      ref(name),
      { metadata: { name, finalizers: ['example.com/a'] }, rules: reading('secrets') },
      ann,
    );
  await expect(update('pods')).rejects.toThrow('not currently held');
  await expect(update('secrets')).resolves.toBeDefined();
  await expect(engine.registry.delete(ref('secrets'), {}, ann)).resolves.toBeDefined();
  await expect(
    engine.registry.create('configmaps', 'default', { metadata: { name: 'a' } }, ann),
  ).resolves.toBeDefined();
});

test('a binding to a Role is judged by the Role and the permissions in its namespace', async () => {
  await using engine = await withRoles();
  const bind = (name: string) =>
    engine.registry.create(
      `rolebindings.${apiGroup}`,
      'default',
      { metadata: { name }, roleRef: { apiGroup, kind: 'Role', name } },
      ann,
    );
  await expect(bind('pods')).resolves.toBeDefined();
  await expect(bind('lent')).resolves.toBeDefined();
  await expect(bind('secrets')).rejects.toThrow('not currently held');
  await expect(bind('future')).rejects.toThrow('not found');
});
