import { SeededRandom, VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { Cluster } from '../../src/cluster/hosts/cluster.ts';
import { Observer } from '../../src/cluster/invariants/observer.ts';
import type { SimProcess } from '../../src/cluster/machine/host.ts';
import { Network } from '../../src/cluster/machine/network.ts';
import { plainSettings } from '../../src/cluster/scenario/scenario.ts';

async function idleCluster(servers: number, seed = 1) {
  const settings = { ...plainSettings, servers, nodes: 2, zones: 2 };
  const virtual = new VirtualWorld({ seed });
  const observer = new Observer(virtual, settings, { traces: false });
  const network = new Network(virtual, new SeededRandom(seed, 'network'), settings);
  const scenario = { seed, settings, steps: [] };
  const cluster = new Cluster({ virtual, network, scenario, observer, volumes: undefined });
  await virtual.run(cluster.form());
  await virtual.runFor(20_000);
  return {
    virtual,
    cluster,
    [Symbol.dispose]() {
      for (const host of [...cluster.servers, ...cluster.nodes]) host.kill();
    },
  };
}

/** Counts the timers that the process sets from now on, when they fire, keepalives included. Shorter delays are the simulation's own I/O. */
function countTimers(process: SimProcess | undefined): { count: number } {
  if (process === undefined) throw new Error('the server is not running');
  const fired = { count: 0 };
  const schedule = process.schedule.bind(process);
  process.schedule = (delayMs, run) =>
    schedule(delayMs, () => {
      if (delayMs >= 20) fired.count += 1;
      run();
    });
  return fired;
}

test.each([
  { servers: 1, leaderMax: 8, followerMax: 0 },
  { servers: 3, leaderMax: 16, followerMax: 14 },
])('the threads of $servers idle servers fire few timers in a second', async ({ servers, leaderMax, followerMax }) => {
  using idle = await idleCluster(servers);
  const { cluster, virtual } = idle;
  const counters = cluster.servers.map((server) => ({ server, fired: countTimers(server.process) }));
  await virtual.runFor(60_000);
  for (const { server, fired } of counters)
    expect(fired.count / 60, server.host.name).toBeLessThanOrEqual(server === cluster.leader ? leaderMax : followerMax);
});

test('an idle leader keeps its term through pauses of 700 ms, whenever they begin', async () => {
  using idle = await idleCluster(3);
  const { cluster, virtual } = idle;
  let changes = -cluster.servers.length;
  for (const { running } of cluster.servers) running?.store.onLeadership(() => changes++);
  for (let round = 0; round < 20; round++) {
    const pause = cluster.leader?.process?.pause();
    await virtual.runFor(700);
    pause?.[Symbol.dispose]();
    await virtual.runFor(3_010 + 10 * round);
  }
  expect(changes).toBe(0);
});

test.each([
  { fault: 'stops', limitMs: 2_100 },
  { fault: 'is killed', limitMs: 300 },
])('when an idle leader $fault, another leads within $limitMs ms', async ({ fault, limitMs }) => {
  for (const seed of [1, 2, 3]) {
    using idle = await idleCluster(3, seed);
    const { cluster, virtual } = idle;
    const others = cluster.servers.filter((server) => server !== cluster.leader);
    if (fault === 'stops') cluster.leader?.process?.pause();
    else cluster.leader?.kill();
    const leads = () => others.some(({ running }) => running?.store.status().leadership.kind === 'leader');
    expect(await virtual.runUntil(leads, limitMs), `seed ${seed}`).toBe(true);
  }
});
