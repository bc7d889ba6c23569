import { isNodeReady, type Kind, resources } from '@berth/api';
import { activeDrillFaults, type DrillStatus, isDrillFinished } from '@berth/api/drill';
import { DrillLoop, type DrillPorts } from '@berth/control-plane';
import type { WriteContext } from '@berth/registry';
import { beforeAll, expect, onTestFinished, test } from 'vitest';
import { deployment, stateOf } from '../../../test/support/fork/forked-state.ts';
import { modelContext } from '../src/fork/machines.ts';
import { type ForkState, openFork, openSimulatedCluster } from '../src/forks.ts';

// The runner of real servers, with real admission and controllers, on modelled nodes in virtual time.

const { clusterRoleBindings, clusterRoles, configMaps, deployments, drills, namespaces, nodes, pods } = resources;
const ceilingName = { namespace: 'kube-system', name: 'berth-drills' };
const merge = (value: object) => ({ type: 'merge', value }) as const;

/** `web` in `shop`, which has opted in, has a pod on node-1 and on node-2. `ledger` in `bank` runs on node-3. */
let state: ForkState;

beforeAll(async () => {
  const topology = { dataCenters: 3, nodesPerDataCenter: 1, servers: 3, demo: false };
  await using cluster = await openSimulatedCluster(topology, Date.UTC(2026, 0, 1));
  const { core, world } = cluster;
  const create = (kind: never, namespace: string | undefined, object: object) =>
    world.run(core.registry.create(kind, namespace, object, modelContext));
  const cordon = (name: string, unschedulable: boolean) =>
    world.run(core.registry.patch(nodes, { name }, 'object', merge({ spec: { unschedulable } }), modelContext));
  await create(namespaces as never, undefined, {
    metadata: { name: 'shop', labels: { 'berth.dev/drills': 'allowed' } },
  });
  await create(namespaces as never, undefined, { metadata: { name: 'bank' } });
  await create(configMaps as never, 'kube-system', { metadata: ceilingName, data: { nodes: '34%', duration: '10m' } });
  await cordon('node-3', true);
  await create(deployments as never, 'shop', deployment('web', 2));
  await world.runFor(15_000);
  await cordon('node-3', false);
  const containers = [{ name: 'main', image: 'ledger:1' }];
  await create(pods as never, 'bank', { metadata: { name: 'ledger' }, spec: { nodeName: 'node-3', containers } });
  await world.runFor(15_000);
  state = await stateOf(cluster);
});

async function openCluster({ runsDrills = true } = {}) {
  const fork = await openFork(state, { seed: 1 });
  const { core, model, servers, world } = fork;
  const { cache, registry } = core;
  const faults = () => activeDrillFaults(cache.of(drills).list());
  const killed = new Map<string, string>();
  // The agents.
  cache.onChange(({ resource }) => {
    if (resource !== drills.resource) return;
    for (const { id, node } of faults().filter(({ type }) => type === 'Kill')) killed.set(node, id);
    for (const node of model.nodes.values()) {
      const wanted = faults().some((fault) => fault.type === 'Silence' && fault.node === node.name) ? 'silent' : 'on';
      if (node.power !== 'off' && node.power !== wanted) model.setPower(node, wanted);
    }
  });
  const ports: DrillPorts = {
    voters: () => servers.servers.map(({ isUp, name }) => ({ name, isReachable: isUp })),
    transferLeadership: async () => servers.moveLeader(),
    agentReport: (name) => ({ id: killed.get(name) ?? '' }),
  };
  const loops = new AsyncDisposableStack();
  const startLoop = () => void loops.use(new DrillLoop(core, ports));
  if (runsDrills) startLoop();
  onTestFinished(async () => {
    await world.run(loops.disposeAsync());
    await fork[Symbol.asyncDispose]();
  });
  await world.runFor(fork.graceMs + 1_000);
  const node = (name: string) => cache.of(nodes).get(name) ?? expect.unreachable();
  const create = (spec: object, { name = 'drill', context = modelContext } = {}) => {
    const object = { metadata: { name }, spec: { limits: { namespaces: ['shop'] }, ...spec } };
    return world.run(registry.create(drills, undefined, object, context));
  };
  const ended = async (name = 'drill'): Promise<DrillStatus> => {
    const drill = () => cache.of(drills).get(name);
    await world.runUntil(() => isDrillFinished(drill() ?? ({} as never)), 700_000);
    return drill()?.status ?? {};
  };
  const [pod = ''] = cache
    .of(pods)
    .by('node', 'node-1')
    .map(({ metadata }) => `shop/${metadata.name}`);
  return { fork, world, registry, cache, faults, node, pod, create, ended, startLoop, ports };
}

type Cluster = Awaited<ReturnType<typeof openCluster>>;

const drain = (node: string) => ({ steps: [{ drain: { node }, for: '1m' }] });

test('a drill with every reversible fault passes, heals, and keeps its report in its status', async () => {
  const { create, ended, node, pod } = await openCluster();
  await create({
    steps: [
      { killContainer: { pod } },
      { moveLeader: {} },
      { drain: { node: 'node-1' }, for: '20s' },
      { silence: { node: 'node-2' }, for: '20s' },
      { chaos: { faults: ['delete-pod'], every: '5s' }, for: '4s' },
    ],
    checks: [{ recovered: { within: '30s' } }],
  });
  const status = await ended();
  expect(status).toMatchObject({ phase: 'Passed', grade: 'A', report: { workloads: [{ id: 'deployment/shop/web' }] } });
  expect(status.effects?.map(({ text }) => text.replace(/pod\/\S+/, 'pod').split(':')[0])).toEqual([
    'pod killed',
    'leadership moved',
    ...['node node-1 drained', 'node node-1 drained', 'node node-2 silenced', 'node node-2 silenced'],
    'pod deleted',
  ]);
  expect(status.faults).toBeUndefined();
  expect(node('node-1').spec.unschedulable).not.toBe(true);
});

test('a node with a volume of a namespace that has not opted in is not eligible, also without a pod', async () => {
  const { create, registry, world } = await openCluster({ runsDrills: false });
  const add = (kind: Kind, namespace: string, name: string, spec: object) =>
    world.run(registry.create(kind, namespace, { metadata: { name }, spec }, modelContext));
  for (const [namespace, host] of [
    ['shop', 'node-1'],
    ['bank', 'node-2'],
  ] as const) {
    const storage = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
    await add(resources.persistentVolumeClaims, namespace, 'data', storage);
    await add(pods, namespace, 'writer', {
      nodeSelector: { 'kubernetes.io/hostname': host },
      containers: [{ name: 'main', image: 'ledger:1' }],
      volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }],
    });
    await world.runFor(15_000);
    await world.run(registry.delete(pods, { namespace, name: 'writer' }, {}, modelContext));
    await world.runFor(40_000);
  }
  await expect(create(drain('node-2'))).rejects.toThrow('not eligible: it stores a volume of the namespace bank');
  await expect(create(drain('node-1'))).resolves.toBeDefined();
});

test('admission rejects a drill that a guard does not allow', async () => {
  const { create, registry, world } = await openCluster();
  const wait = [{ wait: '1s' }];
  const limits = (more: object) => ({ steps: wait, limits: { namespaces: ['shop'], ...more } });
  for (const [spec, message] of [
    [{ steps: [{ loose: {} }] }, 'spec.steps[0].loose'],
    [{ steps: [{ lose: { server: 'server-1' } }] }, 'Berth cannot undo lose'],
    [{ steps: [{ delete: 'deployment/shop/web' }] }, 'Berth cannot undo delete'],
    [{ steps: [{ chaos: { faults: ['lose-node'], every: '5s' }, for: '1m' }] }, 'Berth cannot undo lose'],
    [{ steps: wait, limits: {} }, 'must list its namespaces'],
    [limits({ namespaces: ['bank'] }), 'the namespace bank has not opted in'],
    [limits({ nodes: 2 }), '2 is above the ceiling of 34%'],
    [limits({ duration: '11m' }), '11m is above the ceiling of 10m'],
    [{ steps: [{ wait: '10m' }] }, 'must end before the limit of 10m'],
    [{ steps: [{ deletePod: { pod: 'bank/ledger' } }] }, 'the namespace bank is not in limits.namespaces'],
    [{ steps: wait, checks: [{ recovered: { namespace: 'bank' } }] }, 'bank is not in limits.namespaces'],
    [drain('node-3'), 'node node-3 is not eligible: it runs a pod of the namespace bank'],
    [drain('node-9'), 'node "node-9" not found'],
  ] as const)
    await expect(create(spec), message).rejects.toThrow(message);
  const setCeiling = (data: object) =>
    world.run(registry.patch(configMaps, ceilingName, 'object', merge({ data }), modelContext));
  await expect(setCeiling({ nodes: 'many' })).rejects.toThrow('expected a number or a percentage');
  await setCeiling({ faults: 'delete-pod' });
  await expect(create(drain('node-1'))).rejects.toThrow('the ceiling allows only delete-pod, not drain-node');
  await world.run(registry.delete(configMaps, ceilingName, {}, modelContext));
  await expect(create({ steps: wait })).rejects.toThrow('drills are off in this cluster');
});

test('the author needs the permission for each step, and nobody can write faults into the status', async () => {
  const { create, pod, registry, world } = await openCluster();
  const context: WriteContext = { requester: { user: 'ada', groups: [] }, cause: 'user:ada' };
  const deletePod = { steps: [{ deletePod: { pod } }] };
  await expect(create(deletePod, { context })).rejects.toThrow('may not delete pods in the namespace shop');
  const metadata = { name: 'pods' };
  const rules = [{ apiGroups: [''], resources: ['pods'], verbs: ['list', 'delete'] }];
  const binding = {
    metadata,
    roleRef: { kind: 'ClusterRole', ...metadata },
    subjects: [{ kind: 'User', name: 'ada' }],
  };
  await world.run(registry.create(clusterRoles, undefined, { metadata, rules }, modelContext));
  await world.run(registry.create(clusterRoleBindings, undefined, binding, modelContext));
  await expect(create(drain('node-1'), { context })).rejects.toThrow('may not patch nodes');
  await expect(create({ steps: [{ moveLeader: {} }] }, { context })).rejects.toThrow('may not post to');
  await create(deletePod, { context });
  const forged = merge({ status: { phase: 'Running', faults: [{ id: '1', type: 'Silence', node: 'node-3' }] } });
  await expect(world.run(registry.patch(drills, { name: 'drill' }, 'status', forged, modelContext))).rejects.toThrow(
    'only servers write the status',
  );
});

test('only one drill runs at a time', async () => {
  const { create, ended } = await openCluster();
  await create(drain('node-1'));
  await expect(create(drain('node-2'), { name: 'second' })).rejects.toThrow('only one drill runs at a time');
  await ended();
  await create({ steps: [{ wait: '1s' }] }, { name: 'second' });
  expect(await ended('second')).toMatchObject({ phase: 'Passed' });
});

test('no drill starts while a server is down', async () => {
  const { create, ended, fork } = await openCluster();
  fork.servers.setPower(['server-3'], false);
  await create({ steps: [{ moveLeader: {} }] });
  expect(await ended()).toMatchObject({ phase: 'Rejected', message: expect.stringContaining('the quorum is at risk') });
});

test.each([
  [5_000, 'all checks hold'],
  [60_000, 'aborted: silence failed: the agent of node-1 is not connected'],
])('a silence waits for an agent that reports after %i ms', async (delayMs, message) => {
  const { create, ended, ports, world } = await openCluster();
  const reportsAtMs = world.nowMs + delayMs;
  ports.agentReport = () => (world.nowMs < reportsAtMs ? undefined : {});
  await create({ steps: [{ silence: { node: 'node-1' }, for: '1s' }] });
  expect((await ended()).message).toBe(message);
});

test('chaos never chooses a node with a pod that has not opted in', async () => {
  const { create, ended } = await openCluster();
  await create({ steps: [{ chaos: { faults: ['drain-node'], every: '10s' }, for: '2m' }] });
  const { effects = [], phase } = await ended();
  expect(phase).toBe('Passed');
  expect(new Set(effects.map(({ text }) => text.split(' ')[1]))).toEqual(new Set(['node-1', 'node-2']));
});

const interruptions: readonly (readonly [string, (cluster: Cluster) => unknown])[] = [
  ['node node-3 is not ready', ({ fork: { model } }) => model.setPower(model.nodes.get('node-3') as never, 'off')],
  ['server server-2 is unreachable', ({ fork }) => fork.servers.setPower(['server-2'], false)],
  ['the leader changed', ({ fork }) => fork.servers.moveLeader()],
  ['drills are off', ({ registry, world }) => world.run(registry.delete(configMaps, ceilingName, {}, modelContext))],
];

async function startFaults(cluster: Cluster): Promise<void> {
  const { create, faults, node, world } = cluster;
  await create({ steps: [{ drain: { node: 'node-1' } }, { silence: { node: 'node-1' }, for: '5m' }] });
  await world.runFor(20_000);
  expect(faults()).toMatchObject([{ type: 'Silence', node: 'node-1', durationMs: 300_000 }]);
  expect(node('node-1').spec.unschedulable).toBe(true);
}

async function expectHealed({ faults, node, world }: Cluster): Promise<void> {
  await world.runFor(10_000);
  expect(faults()).toEqual([]);
  expect([node('node-1').spec.unschedulable === true, isNodeReady(node('node-1'))]).toEqual([false, true]);
}

test.each(interruptions)('a drill aborts and heals: %s', async (reason, interrupt) => {
  const cluster = await openCluster();
  await startFaults(cluster);
  await interrupt(cluster);
  expect(await cluster.ended()).toMatchObject({
    phase: 'Aborted',
    grade: 'F',
    message: expect.stringContaining(reason),
  });
  await expectHealed(cluster);
});

test('deleting a drill heals its faults', async () => {
  const cluster = await openCluster();
  await startFaults(cluster);
  await cluster.world.run(cluster.registry.delete(drills, { name: 'drill' }, {}, modelContext));
  await expectHealed(cluster);
});

test('a check that exceeds its limit aborts the drill before the next step', async () => {
  const cluster = await openCluster();
  const steps = [{ drain: { node: 'node-1' }, for: '1m' }, { moveLeader: {} }];
  await cluster.create({ steps, checks: [{ recovered: { within: '10ms' } }] });
  const status = await cluster.ended();
  expect(status.message).toBe('aborted: the check recovered failed for deployment/shop/web');
  expect(status.effects).toHaveLength(2);
  await expectHealed(cluster);
});

test('a fork does not run a drill, and a leader does not start it late', async () => {
  const { cache, create, ended, node, startLoop, world } = await openCluster({ runsDrills: false });
  await create(drain('node-1'));
  await world.runFor(120_000);
  expect([cache.of(drills).get('drill')?.status?.phase, node('node-1').spec.unschedulable === true]).toEqual([
    undefined,
    false,
  ]);
  startLoop();
  expect(await ended()).toMatchObject({ phase: 'Rejected', message: expect.stringContaining('within a minute') });
});

test.each([
  ['server-2', 'aborted: the leader changed'],
  ['server-1', 'aborted: its runner server-3 does not respond'],
])('a leader heals a drill whose runner is gone (expected leader: %s)', async (leader, message) => {
  const cluster = await openCluster({ runsDrills: false });
  const { registry, world } = cluster;
  const { uid } = (await cluster.create(drain('node-1'))).object().metadata;
  const runner = { ...modelContext, cause: 'controller:drill' };
  const faults = [{ id: '1', type: 'Silence', node: 'node-1' }];
  const status = { phase: 'Running', runner: 'server-3', leaders: [leader], faults };
  const cordon = { metadata: { annotations: { 'berth.dev/cordoned-by': uid } }, spec: { unschedulable: true } };
  await world.run(registry.patch(drills, { name: 'drill' }, 'status', merge({ status }), runner));
  await world.run(registry.patch(nodes, { name: 'node-1' }, 'object', merge(cordon), runner));
  cluster.startLoop();
  expect(await cluster.ended()).toMatchObject({ phase: 'Aborted', message });
  await expectHealed(cluster);
});

test('a drill whose check names nothing is rejected before its first fault', async () => {
  const { create, ended } = await openCluster();
  await create({ ...drain('node-1'), checks: [{ recovered: { workload: 'shop/wbe' } }] });
  const status = await ended();
  expect(status.effects).toBeUndefined();
  expect(status).toMatchObject({
    phase: 'Rejected',
    message: 'checks[0].recovered: workload "shop/wbe" not found; the nearest name is shop/web',
  });
});
