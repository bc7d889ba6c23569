import { expect, test } from 'vitest';
import type { Authorize } from '../../src/authz/access.ts';
import { impersonated } from '../../src/rest/impersonation.ts';

const asker = { user: 'proxy', groups: ['system:authenticated'] };
const headers = {
  'impersonate-user': 'ann',
  'impersonate-group': 'developers, admins',
  'impersonate-uid': '7',
  'impersonate-extra-scopes': 'view, edit',
};
const needed = ['users ann', 'groups developers', 'groups admins', 'uids 7', 'userextras view', 'userextras edit'];

/** Allows everything but this. */
function allBut(forbidden: string | undefined, asked: string[] = []): Authorize {
  return async (_asker, { resource }) => {
    const right = `${resource?.plural} ${resource?.name}`;
    asked.push(right);
    return right === forbidden ? { allowed: false, reason: '' } : { allowed: true, reason: '' };
  };
}

test('a user who may impersonate the user, every group and all extras acts as that identity', async () => {
  const asked: string[] = [];
  expect(await impersonated(allBut(undefined, asked), asker, headers)).toEqual({
    user: 'ann',
    groups: ['developers', 'admins', 'system:authenticated'],
    uid: '7',
    extra: { scopes: ['view', 'edit'] },
  });
  expect(asked).toEqual(needed);
});

test.each(needed)('without the right to impersonate %s nothing is done', async (right) => {
  await expect(impersonated(allBut(right), asker, headers)).rejects.toThrow('cannot impersonate');
});

test.each([
  ['ann', undefined, ['system:authenticated']],
  ['ann', 'system:authenticated', ['system:authenticated']],
  ['ann', 'system:unauthenticated', ['system:unauthenticated']],
  ['system:anonymous', undefined, ['system:unauthenticated']],
  ['system:anonymous', 'guests', ['guests', 'system:unauthenticated']],
  ['system:anonymous', 'system:unauthenticated', ['system:unauthenticated']],
])(
  '%s with the group %s is in %j: anonymous users do not get the permissions of authenticated users',
  async (user, group, groups) => {
    const wish = { 'impersonate-user': user, ...(group === undefined ? {} : { 'impersonate-group': group }) };
    expect(await impersonated(allBut(undefined), asker, wish)).toEqual({ user, groups });
  },
);
