import { FakeWorld } from '@berth/testing';
import { expect, test } from 'vitest';
import type { FreezerState } from '../../src/cgroup/cgroup-freezer.ts';
import { FrozenContainers, frozenCheckMs } from '../../src/suspension/frozen-containers.ts';

test('a container is reported while it stays frozen beyond the limit of its pause', async () => {
  const world = new FakeWorld();
  const facts = { state: 'frozen' as FreezerState, isWithinLimit: true };
  const reports: unknown[] = [];
  using frozen: FrozenContainers = new FrozenContainers({
    running: () => [{ id: '0123456789abcdef', uid: 'pod', name: 'db' }],
    freezer: { stateOf: async () => facts.state },
    cgroups: { of: async () => ({ version: 2, path: '/proc/1/root/sys/fs/cgroup/db' }), retainOnly: () => undefined },
    isWithinLimit: () => facts.isWithinLimit,
    filePrefix: '/proc/1/root',
    onChange: (uid) => void reports.push(frozen.messageOf(uid)),
    world,
  });
  const after = async (checks: number, change: Partial<typeof facts>) => {
    Object.assign(facts, change);
    await world.advance(checks * frozenCheckMs);
    return reports.splice(0);
  };
  expect(await after(30, {})).toEqual([]);
  expect(await after(1, { isWithinLimit: false })).toEqual([]);
  expect(await after(30, {})).toEqual([
    'container db is frozen and answers nothing; "f=/sys/fs/cgroup/db/cgroup.freeze; echo 0 >$f; timeout 60 docker top 0123456789ab >/dev/null; echo 1 >$f; timeout 10 docker unpause 0123456789ab; echo 0 >$f" resumes it',
  ]);
  expect(await after(1, { state: 'thawed' })).toEqual([undefined]);
  expect(await after(2, { state: 'freezing' })).toHaveLength(1);
});
