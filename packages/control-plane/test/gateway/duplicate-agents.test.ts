import { serverV1 } from '@berth/wire';
import { VirtualWorld } from '@berth/world';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { DuplicateAgents, type DuplicateAgentsOptions } from '../../src/gateway/duplicate-agents.ts';

const empty = serverV1.AgentProcess.decode(Buffer.alloc(0));

/** In a cluster of 5,000 nodes, another server has the session of an older process. */
function withRival({ beatsEveryMs = Number.POSITIVE_INFINITY, endsAtMs = Number.POSITIVE_INFINITY }) {
  const world = new VirtualWorld({ seed: 1, clockReadUs: 0 });
  const rivals = async () =>
    world.nowMs < endsAtMs
      ? [{ ...empty, processId: 'old', messagesHeard: Math.floor(world.nowMs / beatsEveryMs) }]
      : [];
  const cache = { of: () => ({ list: () => ({ length: 5_000 }) }) } as unknown as DuplicateAgentsOptions['cache'];
  const log = pino({ enabled: false });
  const agents = new DuplicateAgents({ cache, world, log, sessions: new Map(), otherServers: () => [rivals] });
  return async () => {
    const startMs = world.nowMs;
    const rejection = await world.run(agents.rejectionOf({ ...empty, processId: 'new', startedAtMs: 1 }, {}));
    return { isRejected: rejection !== undefined, afterMs: world.nowMs - startMs };
  };
}

test('a clone is found although the original beats only every 10 s, and its next attempt is rejected at once', async () => {
  const connect = withRival({ beatsEveryMs: 10_200 });
  expect(await connect()).toEqual({ isRejected: true, afterMs: 20_500 });
  expect(await connect()).toEqual({ isRejected: true, afterMs: 0 });
});

test('a restarted agent is admitted when its former session ends, or has been silent for longer than any interval', async () => {
  expect(await withRival({ endsAtMs: 1_800 })()).toEqual({ isRejected: false, afterMs: 2_000 });
  expect(await withRival({})()).toEqual({ isRejected: false, afterMs: 17_000 });
});
