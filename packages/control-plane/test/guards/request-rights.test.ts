import { type Access, type Kind, resources } from '@berth/api';
import { storageKey } from '@berth/registry';
import { revision } from '@berth/store';
import { VirtualWorld } from '@berth/world';
import { expect, onTestFinished, test, vi } from 'vitest';
import type { Authorize, Decision } from '../../src/authz/access.ts';
import { newestState } from '../../src/authz/newest-state.ts';
import { ReadScope } from '../../src/rest/read-scope.ts';
import { permit } from '../../src/rest/request-hooks.ts';

const requester = { user: 'ed', groups: [] };
const { nodes, pods, secrets } = resources;

test.each([
  [10, 10],
  [60_000, 3_000],
])('with a cache that is %i ms behind, a denial waits for %i ms', async (lagMs, expected) => {
  const world = new VirtualWorld({ seed: 1 });
  const parts = {
    store: { range: async () => ({ revision: 2 }) },
    cache: { waitFor: () => world.timers.sleep(lagMs) },
  };
  await world.run(newestState({ ...parts, world } as never)());
  expect(Math.floor(world.nowMs)).toBe(expected);
});

test('a request needs the permission for its path or for the equivalent request', async () => {
  const ask = (granted: string, denial = {}) =>
    permit(async (_user, { path }) => ({ allowed: path === granted, ...denial }), requester, {
      attributes: { verb: 'get', path: '/own' },
      equivalent: { verb: 'get', path: '/equivalent' },
    });
  expect([await ask('/own'), await ask('/equivalent')]).toEqual([{ allowed: true }, { allowed: true }]);
  await expect(ask('/other')).rejects.toThrow(/cannot get path "\/equivalent"$/);
  await expect(ask('/other', { reason: 'no such role' })).rejects.toThrow(/: no such role$/);
});

const decisions = {
  cluster: { allowed: true },
  namespace: { allowed: true, isNamespaced: true },
  none: { allowed: false },
} as const;

/** Revision 20 is five minutes old. */
const revisionAt = vi.fn(async (): Promise<number | undefined> => 20);

/** The namespace was created at revision 10. */
function scopeOf(kind: Kind, place: object, decision: Decision = decisions.cluster, history = decision, verb = 'get') {
  const access: Access = { verb, path: '', resource: { group: '', version: 'v1', plural: kind.plural, ...place } };
  const authorize: Authorize = async (_user, asked) =>
    asked.resource?.subresource === 'history' && asked.verb === 'list' ? history : decisions.none;
  const store = { range: async () => ({ kvs: [{ createRevision: 10 }] }), revisionAt };
  const parts = { authorize, cache: {}, store, world: new VirtualWorld({ seed: 1 }) };
  return new ReadScope(parts as never, { requester, kind, access, decision });
}

test.each([
  [{}, 'a/web a/db b/web'],
  [{ namespace: 'a' }, 'a/web a/db'],
  [{ namespace: 'a', name: 'web' }, 'a/web'],
])('the permission for %j covers %s', (place, expected) => {
  const scope = scopeOf(pods, place);
  const covered = (includes: (key: string) => boolean) =>
    ['a/web', 'a/db', 'b/web']
      .filter((text) => includes(storageKey(pods, { namespace: text.slice(0, 1), name: text.slice(2) })))
      .join(' ');
  const { from, to } = scope.select().range;
  expect(covered((key) => scope.contains(key))).toBe(expected);
  expect(covered((key) => key === from || (key > from && key < (to ?? '')))).toBe(expected);
  expect(scopeOf(nodes, place).namespace).toBeUndefined();
});

test.each([
  ['list', 'pods', 9, 'cluster', 'none', undefined],
  ['list', 'pods', 9, 'namespace', 'none', 'Expired'],
  ['list', 'pods', 10, 'namespace', 'none', undefined],
  ['list', 'secrets', 20, 'cluster', 'none', undefined],
  ['list', 'secrets', 19, 'cluster', 'none', 'Forbidden'],
  ['list', 'secrets', 9, 'cluster', 'namespace', 'Expired'],
  ['deletecollection', 'secrets', 9, 'cluster', 'cluster', undefined],
  ['watch', 'secrets', 9, 'cluster', 'cluster', 'Forbidden'],
] as const)(
  '%s of %s at revision %i, with a role in the %s and a role to list the history in: %s, gets %s',
  async (verb, plural, at, role, history, reason) => {
    const scope = scopeOf({ pods, secrets }[plural], { namespace: 'a' }, decisions[role], decisions[history], verb);
    expect((await scope.limitAfter(revision(at)))?.error.reason).toBe(reason);
    expect(await scope.select().isReadableAt?.(revision(at))).toBe(reason === undefined);
  },
);

test('a history of less than five minutes needs no permission of its own', async () => {
  revisionAt.mockResolvedValueOnce(undefined);
  onTestFinished(() => void revisionAt.mockReset());
  expect(await scopeOf(secrets, {}).limitAfter(revision(1))).toBeUndefined();
});
