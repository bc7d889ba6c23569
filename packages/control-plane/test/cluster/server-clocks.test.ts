import { memoryStore } from '@berth/store';
import { FakeWorld } from '@berth/testing';
import { pino } from 'pino';
import { Registry } from 'prom-client';
import { expect, test } from 'vitest';
import { ServerClocks } from '../../src/cluster/server-clocks.ts';

const dayMs = 86_400_000;

/** A leader with two peers whose clocks are off by `offsets`. Undefined is an unreachable peer. */
function leader(offsets: Record<string, number | undefined>) {
  const world = new FakeWorld();
  world.wallErrorMs = Date.UTC(2026, 5, 1) - world.clock.wallMs();
  const store = memoryStore(world);
  const metrics = new Registry();
  const peers = () =>
    Object.entries(offsets).map(([name, offsetMs]) => ({
      name,
      readClock: async () => (offsetMs === undefined ? undefined : world.clock.wallMs() + offsetMs),
    }));
  const clocks = new ServerClocks({ store, world, metrics, peers, log: pino({ level: 'silent' }) });
  /** Writes, and resolves to how many days ahead of the clock the write is dated. */
  const write = async () => {
    const { revision } = await store.txn({
      compare: [],
      success: [{ kind: 'put', key: '/a', value: Buffer.from('a') }],
    });
    const [transaction] = (await store.history({ from: revision })).transactions;
    return Math.round(((transaction?.wallMs ?? 0) - world.clock.wallMs()) / dayMs);
  };
  return { world, metrics, clocks, write };
}

test('the offsets of the other servers are exposed, and large ones are named', async () => {
  const { clocks, metrics, world } = leader({ s2: 300, s3: -90_000, s4: undefined });
  await world.advance(2_000);
  expect(clocks.skewedServers()).toEqual([{ name: 's3', offsetMs: -90_000 }]);
  expect((await metrics.metrics()).match(/^berth_.*/gm)).toEqual([
    'berth_server_clock_offset_seconds{peer="s2"} 0.3',
    'berth_server_clock_offset_seconds{peer="s3"} -90',
  ]);
});

test('a history timestamp in the future is reset once the servers agree on the time', async () => {
  const offsets: Record<string, number | undefined> = { s2: 400 * dayMs, s3: 0 };
  const { world, write } = leader(offsets);
  world.wallErrorMs += 400 * dayMs;
  await write();
  world.wallErrorMs -= 400 * dayMs;
  await world.advance(4_000);
  expect(await write()).toBe(400);
  offsets['s2'] = undefined;
  await world.advance(2_000);
  expect(await write()).toBe(0);
});

test("a jump of another server's clock is noticed within 10 s, and one of its own within 2 s", async () => {
  const offsets = { s2: 0, s3: 0 };
  const { clocks, world } = leader(offsets);
  await world.advance(2_000);
  offsets.s2 = 90_000;
  await world.advance(10_000);
  expect(clocks.skewedServers()).toEqual([{ name: 's2', offsetMs: 90_000 }]);
  offsets.s2 = 0;
  await world.advance(2_000);
  expect(clocks.skewedServers()).toEqual([]);
  world.wallErrorMs += 60_000;
  Object.assign(offsets, { s2: -60_000, s3: -60_000 });
  await world.advance(2_000);
  expect(clocks.majorityOffset()).toEqual({ name: 's2', offsetMs: -60_000 });
});
