import { resources } from '@berth/api';
import { tableOfEntries } from '@berth/wire';
import { expect, test } from 'vitest';
import { networkTable } from '../../src/gateway/network-table.ts';
import { windowBytes } from '../../src/sections/send-window.ts';
import { VirtualGateway } from './virtual-gateway.ts';

function computedTable({ cache }: VirtualGateway): object {
  const [services, nodes] = [cache.of(resources.services).list(), cache.of(resources.nodes).list()];
  return { version: 0, ...networkTable({ services, nodes, slices: cache.of(resources.endpointSlices).list() }) };
}

function churn(model: VirtualGateway, perSecond: number, serviceCount: number): Disposable {
  let step = 0;
  return model.world.timers.every(1_000 / perSecond, () => void model.putService(++step % serviceCount, { step }));
}

/** Gives the node a pod with a ConfigMap of this size. */
async function putPod(model: VirtualGateway, nodeName: string, bytes: number): Promise<void> {
  await model.put(`configmaps/d/${nodeName}`, { data: { text: 'x'.repeat(bytes) } });
  const volumes = [{ name: 'v', configMap: { name: nodeName } }];
  await model.put(`pods/d/${nodeName}`, { spec: { nodeName, containers: [], volumes } });
}

test.each([
  { agents: 100, mbit: 100 },
  { agents: 100, mbit: 2 },
  { agents: 1, mbit: 0.5 },
  { agents: 1, mbit: 0.02 },
])('$agents agents on $mbit Mbit/s need one session for their state, and one after a cut', async ({ agents, mbit }) => {
  const model = await new VirtualGateway().populate(100);
  await putPod(model, 'n0', 100_000);
  model.mbitPerSecond = mbit;
  using _churn = churn(model, 1, 100);
  for (let at = 0; at < agents; at++) model.startAgent(`n${at}`);
  expect([await model.untilSynced(agents), model.counts.sessions]).toEqual([true, agents]);
  model.cutAll();
  expect([await model.untilSynced(agents), model.counts.sessions]).toEqual([true, 2 * agents]);
});

test('a server that has become busy does not cut the state into more and smaller parts', async () => {
  const model = await new VirtualGateway().populate(20);
  let pods = 0;
  const onMessage = ({ $case }: { readonly $case: string }) => $case === 'pod' && pods++;
  for (let at = 0; at < 20; at++) model.startAgent(`n${at}`, { onMessage });
  await model.untilSynced(20);
  model.readDelayMs = () => 250 + model.world.random.integer(600);
  model.resetCounts();
  for (let at = 0; at < 20; at++) await putPod(model, `n${at}`, 200_000);
  expect(await model.world.runUntil(() => pods === 20, 15_000)).toBe(true);
  expect(model.counts.sessions).toBe(0);
});

test('an agent with current state gets almost nothing, and keeps the identity of unchanged entries', async () => {
  const model = await new VirtualGateway().populate(400);
  const versions = model.observe('n0');
  await model.untilSynced(1);
  model.resetCounts();
  model.cutAll();
  await model.untilSynced(1);
  expect(model.counts.bytes).toBeLessThan(1_000);

  model.cutAll();
  for (const at of [1, 2, 3]) await model.putService(at, { step: 7 });
  await model.put('services/d/s4');
  await model.untilSynced(1);
  const [first, last] = [versions[0]?.entries ?? new Map(), versions.at(-1)?.entries ?? new Map()];
  expect([...first.keys()].filter((key) => first.get(key) !== last.get(key)).sort()).toEqual([
    'd/s1',
    'd/s2',
    'd/s3',
    'd/s4',
  ]);
  expect(model.counts.bytes).toBeLessThan(10_000);
});

test('sessions that are all too short for the state add up, and only the complete state is applied', async () => {
  const model = await new VirtualGateway().populate(100);
  model.mbitPerSecond = 0.1;
  const versions = model.observe('n0');
  using _cuts = model.world.timers.every(1_500, () => model.cutAll());
  await model.untilSynced(1);
  expect(model.counts.sessions).toBeGreaterThan(3);
  expect(versions.map(({ entries }) => tableOfEntries(0, entries))).toEqual([computedTable(model)]);
});

test('after any changes and cuts, an agent has the table that a full computation gives', async () => {
  const model = await new VirtualGateway().populate(10);
  const { random } = model.world;
  await model.put('services/kube-system/kube-dns', { spec: { clusterIP: '10.96.9.9', ports: [{ port: 53 }] } });
  const versions = model.observe('observer');
  const steps: readonly ((at: number) => unknown)[] = [
    (at) => model.putService(at, { endpointCount: random.integer(9), step: random.integer(3) }),
    (at) => model.put(`services/d/s${at}`),
    (at) => model.putNode(at),
    (at) => model.put(`nodes/n${at}`),
    () => model.cutAll(),
  ];
  for (let round = 0; round < 60; round++) {
    for (let count = 0; count < 4; count++) {
      await steps[random.integer(steps.length)]?.(random.integer(12));
      await model.world.runFor(random.integer(40));
    }
    await model.untilSynced(1);
    await model.world.runFor(200);
    expect(tableOfEntries(0, versions.at(-1)?.entries ?? new Map())).toEqual(computedTable(model));
  }
});

test('a large Service travels in parts of 64 kB, and a change of one of its endpoints costs few bytes', async () => {
  const model = await new VirtualGateway().populate(1);
  await model.putService(0, { endpointCount: 20_000 });
  const versions = model.observe('n0');
  await model.untilSynced(1);
  expect(model.counts.bytes).toBeGreaterThan(128_000);
  expect(model.counts.largestBytes).toBeLessThanOrEqual(64_000);
  model.resetCounts();
  await model.putService(0, { endpointCount: 20_000, step: 1 });
  await model.world.runFor(50);
  expect(versions).toHaveLength(2);
  expect(model.counts.bytes).toBeLessThan(400);
});

test('a server with 2,500 sessions under churn exchanges 500 messages per second, and its barriers pass', async () => {
  const model = await new VirtualGateway().populate(5);
  for (let at = 5; at < 2_500; at++) await model.put(`nodes/n${at}`, { spec: {} });
  for (let at = 0; at < 2_500; at++) model.startAgent(`n${at}`);
  await model.untilSynced(2_500);
  using _churn = churn(model, 20, 5);
  await model.world.runFor(12_000);
  model.resetCounts();
  const barrier = model.gateway.feeds.awaitAllNodes(model.cache.revision);
  await model.world.runFor(20_000);
  expect([await barrier, model.counts.sessions]).toEqual([true, 0]);
  expect(model.counts.messages / 20).toBeLessThanOrEqual(500);
  expect(model.counts.responses / 20).toBeLessThanOrEqual(500);
});

test('a barrier waits for the slowest node, but not for changes after its revision or for a node that has left', async () => {
  const model = await new VirtualGateway().populate(2);
  const passes = (revision: number) => model.world.run(model.gateway.feeds.awaitAllNodes(revision));
  for (const name of ['n0', 'n1']) model.startAgent(name);
  await model.untilSynced(2);
  await model.putService(0, { step: 1 });
  const startedMs = model.world.nowMs;
  expect(await passes(model.store.status().revision)).toBe(true);
  expect(model.world.nowMs - startedMs).toBeLessThan(20);

  model.intercept = (name, { $case, value }) =>
    void (name === 'n1' && $case === 'heartbeat' && value.progress?.applied.splice(0));
  await model.put('configmaps/d/unrelated', {});
  const { revision } = model.store.status();
  for (let step = 2; step < 14; step++) {
    await model.putService(0, { step });
    await model.world.runFor(100);
  }
  expect([await passes(revision), await passes(revision + 1)]).toEqual([true, false]);
  model.world.timers.after(100, () => model.cutAll());
  expect(await passes(revision + 1)).toBe(true);
});

test('stalled agents fill the window only briefly, and voluntary moves are refused meanwhile', async () => {
  const model = await new VirtualGateway().populate(1);
  model.intercept = (name, { $case, value }) => {
    if ($case === 'hello') value.hasSession = name === 'moving';
    if ($case === 'heartbeat' && (value.progress?.receivedBytes ?? 0) > 100_000) value.progress = undefined;
  };
  for (let at = 0; at < 20; at++) await putPod(model, `stalled${at}`, 500_000);
  for (let at = 0; at < 20; at++) model.startAgent(`stalled${at}`);
  await model.world.runFor(500);
  expect(model.counts.bytes).toBeLessThan(windowBytes);
  for (const name of ['n0', 'moving']) model.startAgent(name);
  await model.world.runFor(100);
  expect([model.synced.size, model.errors[0]]).toEqual([0, 'this server is busy sending other nodes their state']);
  expect(await model.untilSynced(2, 8_000)).toBe(true);
});

test('an agent backs off while its sessions end before their state is complete', async () => {
  const model = await new VirtualGateway([
    () => ({ section: { name: 'late' }, concerns: () => false, isReady: () => false, build: () => () => new Map() }),
  ]).populate(1);
  model.observe('n0', 'late');
  for (let sessions = 1; sessions <= 8; sessions++) {
    await model.world.runUntil(() => model.counts.sessions === sessions, 10_000);
    await model.world.runFor(5_000);
    model.cutAll();
  }
  await model.world.runFor(1_000);
  expect(model.counts.sessions).toBe(8);
});
