import { type PolicyRule, ruleAllows } from '@berth/api';
import { expect, test } from 'vitest';
import { admin, openTestRegistry, pod } from '../../../../test/support/registry/registry-fixture.ts';
import type { Authorize } from '../../src/authz/access.ts';
import { annotationRights } from '../../src/authz/annotation-rights.ts';

const override = { apiGroups: ['berth.dev'], resources: ['annotations'], verbs: ['override'] };

test.each<[PolicyRule, boolean]>([
  [{ apiGroups: ['*'], resources: ['*'], verbs: ['*'] }, true],
  [{ ...override, resourceNames: ['berth.dev/devices'] }, true],
  [{ ...override, resourceNames: ['engine.berth.dev/c'] }, false],
  [{ apiGroups: [''], resources: ['*'], verbs: ['*'] }, false],
])('a user with the rule %j in the namespace may choose GPUs: %s', async (rule, isAllowed) => {
  const authorize: Authorize = async (_requester, access) => ({
    allowed: access.resource?.namespace === 'default' && ruleAllows(rule, access),
  });
  await using engine = await openTestRegistry({ mayOverrideAnnotation: annotationRights(authorize) });
  const sent = pod('p', {}, { annotations: { 'berth.dev/devices': '{}' } });
  const made = engine.registry.create('pods', 'default', sent, { ...admin, requester: { user: 'ann', groups: [] } });
  if (isAllowed) await expect(made).resolves.toBeDefined();
  else await expect(made).rejects.toThrow('lacks the permission "override" on annotations.berth.dev');
});
