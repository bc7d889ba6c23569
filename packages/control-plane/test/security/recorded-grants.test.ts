import { type Access, compactRules, type PolicyRule, ruleText } from '@berth/api';
import type { Requester, WriteContext } from '@berth/registry';
import { realWorld } from '@berth/world';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { recorded } from '../../../../test/support/api/recorded-answers.ts';
import {
  admin,
  type Fixture,
  openTestRegistry,
  rejectionOf,
} from '../../../../test/support/registry/registry-fixture.ts';
import type { Authorize } from '../../src/authz/access.ts';
import { rbacAuthorizer } from '../../src/authz/authorization.ts';
import { newestState } from '../../src/authz/newest-state.ts';
import { roleEscalation } from '../../src/authz/role-escalation.ts';

interface Question {
  readonly owner: readonly PolicyRule[];
  readonly servant: readonly PolicyRule[];
}

interface Answer {
  readonly covers: boolean;
  readonly missing: readonly PolicyRule[];
}

/** One request for each combination that the rules name. */
function accessesOf(rules: readonly PolicyRule[]): readonly Access[] {
  return rules.flatMap(({ apiGroups = [], nonResourceURLs = [], resourceNames, resources = [], verbs }) =>
    verbs.flatMap((verb) => [
      ...nonResourceURLs.map((path) => ({ verb, path })),
      ...apiGroups.flatMap((group) =>
        resources.flatMap((resource) =>
          (resourceNames ?? [undefined]).map((name) => {
            const [plural = '', subresource] = resource.split('/');
            const about = { ...(name && { name }), ...(subresource && { subresource }) };
            return { verb, path: '', resource: { group, version: 'v1', plural, ...about } };
          }),
        ),
      ),
    ]),
  );
}

let engine: Fixture;
let authorize: Authorize;
beforeAll(async () => {
  engine = await openTestRegistry({
    admission: (cache) => [roleEscalation(cache, (requester, access) => authorize(requester, access))],
  });
  const { cache, store } = engine;
  authorize = rbacAuthorizer({ cache, newest: newestState({ cache, store, world: realWorld }) });
});
afterAll(() => engine[Symbol.asyncDispose]());

async function writeRole(name: string, rules: readonly PolicyRule[], context: WriteContext): Promise<void> {
  await engine.registry.create(
    'clusterroles.rbac.authorization.k8s.io',
    undefined,
    { metadata: { name }, rules },
    context,
  );
}

/** Creates a user with a role of these rules. */
async function holderOf(rules: readonly PolicyRule[], name: string): Promise<Requester> {
  await writeRole(name, rules, admin);
  const binding = {
    metadata: { name },
    roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name },
    subjects: [{ apiGroup: 'rbac.authorization.k8s.io', kind: 'User', name }],
  };
  await engine.registry.create('clusterrolebindings.rbac.authorization.k8s.io', undefined, binding, admin);
  await engine.cache.waitFor(engine.store.status().revision);
  return { user: name, groups: [] };
}

// A rule without verbs fails validation before the escalation check.
const cases = recorded<Question, Answer>('rbac').filter(({ in: { servant } }) =>
  servant.every(({ verbs }) => verbs.length > 0),
);

describe('the holder of a role may do and grant what its rules cover according to Kubernetes', () => {
  test.each(cases.map((each, at) => ({ ...each, user: `user-${at}` })))('$name', async ({ in: asked, out, user }) => {
    const requester = await holderOf(asked.owner, user);
    const rejected: Access[] = [];
    for (const access of accessesOf(asked.servant))
      if (!(await authorize(requester, access)).allowed) rejected.push(access);
    expect(rejected).toEqual(accessesOf(out.missing));

    const given = writeRole(`of-${user}`, asked.servant, { requester, cause: `user:${user}` });
    if (out.covers) return await given;
    const { code, message } = await rejectionOf(given);
    expect([code, message.split('\n').slice(1)]).toEqual([403, compactRules(out.missing).map(ruleText)]);
  });
});
