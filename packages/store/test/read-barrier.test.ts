import type { ReadFailure } from '@berth/raft';
import { VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { AppliedWaiters } from '../src/embedded/applied-waiters.ts';
import type { ClusterView } from '../src/embedded/cluster-view.ts';
import { ReadBarrier } from '../src/embedded/read-barrier.ts';

/** A server that has applied entry 5. Raft gives each request this response, if any. */
function server(response: number | ReadFailure | undefined, { hasLeader = true } = {}) {
  const world = new VirtualWorld({ seed: 1, clockReadUs: 0 });
  const waiters = new AppliedWaiters(world.timers);
  const state = { applied: 5, requests: 0 };
  const barrier: ReadBarrier = new ReadBarrier({
    world,
    waiters,
    view: { hasLeader, leaderlessReason: () => 'no leader' } as ClusterView,
    electionMs: 60,
    timeoutMs: 200,
    appliedIndex: () => state.applied,
    ask(id) {
      state.requests++;
      if (typeof response === 'number') barrier.ready([id], response);
      else if (response !== undefined) barrier.failed([id], response);
    },
  });
  const read = async () => {
    const outcome = await barrier.pass().catch(({ code }) => code);
    return `${outcome ?? `entry ${state.applied}`} after ${Math.floor(world.nowMs)} ms`;
  };
  return { barrier, read, state, waiters, world };
}

test.each([
  [5, true, 'entry 5 after 0 ms'],
  [6, true, 'unavailable after 200 ms'],
  [undefined, true, 'unavailable after 200 ms'],
  ['busy', true, 'busy after 0 ms'],
  ['leader-changed', true, 'unavailable after 201 ms'],
  ['no-leader', false, 'unavailable after 123 ms'],
] as const)('a read with the response %s (leader: %s) gets: %s', async (response, hasLeader, expected) => {
  const { read, world } = server(response, { hasLeader });
  expect(await world.run(read())).toBe(expected);
});

test('rule 34: a read waits until its index is applied', async () => {
  const { read, state, waiters, world } = server(7);
  for (const index of [6, 7])
    world.timers.after(10 * index, () => {
      state.applied = index;
      waiters.wake();
    });
  expect(await world.run(read())).toBe('entry 7 after 70 ms');
});

test('only simultaneous reads share a request', async () => {
  const { read, state, world } = server(5);
  await world.run(Promise.all([read(), read()]).then(read));
  expect(state.requests).toBe(2);
});

test('a shutdown fails pending and later reads without a request', async () => {
  const { barrier, read, state, world } = server(5);
  const pending = read();
  barrier.close();
  expect(await world.run(pending)).toBe('closed after 0 ms');
  await world.runFor(1);
  expect(await world.run(read())).toBe('closed after 1 ms');
  expect(state.requests).toBe(0);
});

test('a shutdown fails a read whose index is not applied yet', async () => {
  const { read, waiters, world } = server(6);
  world.timers.after(10, () => waiters.close());
  expect(await world.run(read())).toBe('closed after 10 ms');
});
