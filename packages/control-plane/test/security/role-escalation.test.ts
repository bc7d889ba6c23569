import { expect, test } from 'vitest';
import { admin, openTestRegistry } from '../../../registry/test/registry-fixture.ts';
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
    get: () => ({ rules: reading('pods') }),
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
