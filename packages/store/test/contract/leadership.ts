import { expect } from 'vitest';
import type { Fence, Leadership, Store } from '../../src/index.ts';
import { type ContractCase, expectError } from './subject.ts';

export const leadership: readonly ContractCase[] = [
  {
    title: 'every server learns the leader',
    async run(scope) {
      const leaders = await Promise.all([scope.store, scope.other].map(settled));
      expect(leaders.filter((seen) => seen.kind === 'leaderless')).toEqual([]);
      expect(scope.store.status().members.filter((member) => member.role === 'voter').length).toBeGreaterThan(0);
      expect(scope.store.clusterId).toBe(scope.other.clusterId);
    },
  },
  {
    title: 'a write with the current fence is accepted, and one with any other fence is rejected',
    async run(scope) {
      const { store, fence } = await leader([scope.store, scope.other]);
      const put = scope.putting('a', '1');
      expect(await store.txn({ compare: [], success: [put], fence })).toMatchObject({ succeeded: true });
      const stale: Fence = { token: '0' };
      await expectError('fenced', store.txn({ compare: [], success: [scope.putting('a', '2')], fence: stale }));
      expect(await scope.all()).toEqual(['a=1']);
    },
  },
];

async function settled(store: Store): Promise<Leadership> {
  const { promise, resolve } = Promise.withResolvers<Leadership>();
  using _listening = store.onLeadership((seen) => {
    if (seen.kind !== 'leaderless') resolve(seen);
  });
  return await promise;
}

/** Waits until one of the servers is the leader, and returns it. */
async function leader(stores: readonly Store[]): Promise<{ store: Store; fence: Fence }> {
  const { promise, resolve } = Promise.withResolvers<{ store: Store; fence: Fence }>();
  const listening = stores.map((store) =>
    store.onLeadership((seen) => {
      if (seen.kind === 'leader') resolve({ store, fence: seen.fence });
    }),
  );
  try {
    return await promise;
  } finally {
    for (const each of listening) each[Symbol.dispose]();
  }
}
