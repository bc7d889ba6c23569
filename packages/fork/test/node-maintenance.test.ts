import { formatTime, type Kind, resources } from '@berth/api';
import { expect, test } from 'vitest';
import { plan, stateOf } from '../../../test/support/fork/forked-state.ts';
import { forkStateOf } from '../src/forks.ts';
import { MaintainedCluster, twoZones } from './maintained-cluster.ts';

const { nodeMaintenances, nodes, podDisruptionBudgets, pods } = resources;
const state = await twoZones();
const open = () => MaintainedCluster.open(state);
const barePod = { spec: { nodeName: 'node-1', containers: [{ name: 'a', image: 'a:1' }] } };
const budget = (minAvailable: number) => ({ spec: { minAvailable, selector: { matchLabels: { app: 'web' } } } });

async function deny(cluster: MaintainedCluster, resource: string, expression: string): Promise<void> {
  const resourceRules = [{ apiGroups: [''], apiVersions: ['*'], operations: ['*'], resources: [resource] }];
  const spec = { matchConstraints: { resourceRules }, validations: [{ expression, message: 'not today' }] };
  await cluster.create(resources.validatingAdmissionPolicies, 'deny', { spec });
  const binding = { spec: { policyName: 'deny', validationActions: ['Deny'] } };
  await cluster.create(resources.validatingAdmissionPolicyBindings, 'deny', binding);
}

test('a node is drained, and stays cordoned until its last maintenance ends', async () => {
  const cluster = await open();
  await cluster.maintain('a', 'node-1', { action: 'Cordon' });
  expect(cluster.podsOn('node-1')).toHaveLength(2);
  await cluster.maintain('b', 'node-1');
  expect([cluster.progress, cluster.podsOn('node-1')]).toEqual([{ a: 'Cordoned', b: 'Drained' }, []]);
  await cluster.delete(nodeMaintenances, 'a');
  expect(cluster.cordoned).toEqual(['node-1']);
  await cluster.delete(nodeMaintenances, 'b');
  expect(cluster.cordoned).toEqual([]);
});

test("a user's earlier cordon stays, and an uncordon ends the user's maintenances", async () => {
  const cluster = await open();
  await cluster.setCordon('node-1', true);
  await cluster.maintain('a', 'node-1');
  await cluster.delete(nodeMaintenances, 'a');
  expect(cluster.cordoned).toEqual(['node-1']);
  await cluster.maintain('b', 'node-1');
  await cluster.setCordon('node-1', false);
  expect([cluster.progress, cluster.cordoned]).toEqual([{}, []]);
});

test('a drain waits for a budget without writing, and continues under another leader', async () => {
  const cluster = await open();
  const { store } = cluster.fork.core;
  await cluster.create(podDisruptionBudgets, 'web', budget(8));
  await cluster.maintain('a', 'node-1');
  const { revision } = store.status();
  await cluster.wait(60);
  expect(cluster.progress['a']).toMatch(/^Draining: shop\/web-.*budget web needs 8 healthy pods and has 8/);
  expect([cluster.podsOn('node-1').length, store.status().revision]).toEqual([2, revision]);
  cluster.fork.servers.moveLeader();
  await cluster.wait(10);
  await cluster.patch(podDisruptionBudgets, 'web', budget(7));
  await cluster.wait(10);
  expect(cluster.progress).toEqual({ a: 'Drained' });
});

test('an eviction that a policy denies is reported and repeated, and does not delay the others', async () => {
  const cluster = await open();
  const [first] = cluster.podsOn('node-1');
  await deny(cluster, 'pods/eviction', `request.name != '${first}'`);
  await cluster.maintain('a', 'node-1');
  expect([cluster.progress['a'], cluster.podsOn('node-1')]).toEqual([expect.stringContaining('not today'), [first]]);
  await cluster.delete(resources.validatingAdmissionPolicyBindings, 'deny');
  expect(cluster.progress).toEqual({ a: 'Drained' });
});

test.each([
  ['Deployment', resources.deployments, 0],
  ['StatefulSet', resources.statefulSets, 0],
  ['DaemonSet', resources.daemonSets, 1],
  ['Job', resources.jobs, 1],
] as const)(
  'of the pods that tolerate every taint, a drained node takes only those of DaemonSets and Jobs: %s',
  async (kind, resource, count) => {
    const cluster = await open();
    const labels = { app: 'tolerant' };
    const spec = {
      containers: barePod.spec.containers,
      tolerations: [{ operator: 'Exists' }],
      nodeSelector: { 'kubernetes.io/hostname': 'node-1' },
      restartPolicy: kind === 'Job' ? 'Never' : 'Always',
    };
    const tolerant = () => cluster.podsOn('node-1').filter((name) => name.startsWith('tolerant'));
    await cluster.setCordon('node-1', true);
    await cluster.maintain('a', 'node-1');
    const selector = kind === 'Job' ? undefined : { matchLabels: labels };
    await cluster.create(resource as Kind, 'tolerant', {
      spec: { selector, template: { metadata: { labels }, spec } },
    });
    expect(tolerant()).toHaveLength(count);
    await cluster.delete(nodeMaintenances, 'a');
    expect([cluster.cordoned, tolerant().length]).toEqual([['node-1'], 1]);
    if (kind === 'Job') return;
    await cluster.maintain('b', 'node-1');
    expect([cluster.progress, tolerant().length]).toEqual([{ b: 'Drained' }, count]);
  },
);

test('no pod is evicted from a node that cannot be cordoned', async () => {
  const cluster = await open();
  await deny(cluster, 'nodes', '!has(object.spec.unschedulable)');
  await cluster.maintain('a', 'node-1');
  expect(cluster.progress['a']).toMatch(/^Failed: .*not today/);
  expect(cluster.podsOn('node-1')).toHaveLength(2);
});

test.each([
  [undefined, /^Draining: shop\/solo: no controller would recreate/, ['solo']],
  ['Keep', /^Drained$/, ['solo']],
  ['Evict', /^Drained$/, []],
])('a pod without a controller, with unmanagedPods: %s', async (unmanagedPods, progress, left) => {
  const cluster = await open();
  await cluster.create(pods, 'solo', barePod);
  await cluster.maintain('a', 'node-1', { drain: { unmanagedPods } });
  expect([cluster.progress['a'], cluster.podsOn('node-1')]).toEqual([expect.stringMatching(progress), left]);
});

test('pods of DaemonSets stay, and finished or unlisted pods stay on request', async () => {
  const cluster = await open();
  const { containers } = barePod.spec;
  const template = { metadata: { labels: { app: 'd' } }, spec: { containers } };
  await cluster.create(resources.daemonSets, 'daemon', { spec: { selector: { matchLabels: { app: 'd' } }, template } });
  await cluster.create(resources.jobs, 'job', {
    spec: { template: { spec: { ...barePod.spec, restartPolicy: 'Never' } } },
  });
  await cluster.wait(120);
  const left = () => cluster.podsOn('node-1').map((name) => name.split('-')[0]);
  const [daemon] = cluster.podsOn('node-1');
  const web = cluster.list(pods).findLast(({ spec }) => spec.nodeName === 'node-1');
  await cluster.maintain('a', 'node-1', { drain: { podUIDs: [web?.metadata.uid] } });
  expect(left()).toEqual(['daemon', 'job', 'web']);
  await cluster.maintain('b', 'node-1', { drain: { keepFinishedPods: true } });
  expect(left()).toEqual(['daemon', 'job']);
  await cluster.maintain('c', 'node-1');
  expect([cluster.podsOn('node-1'), cluster.progress['c']]).toEqual([[daemon], 'Drained']);
});

test('a pod that is started on a drained node stays until the drain is repeated', async () => {
  const cluster = await open();
  await cluster.maintain('a', 'node-1', { drain: { unmanagedPods: 'Evict' } });
  await cluster.create(pods, 'debug', barePod);
  expect(cluster.podsOn('node-1')).toEqual(['debug']);
  await cluster.patch(nodeMaintenances, 'a', { spec: { drain: { attempt: 2 } } });
  expect(cluster.podsOn('node-1')).toEqual([]);
});

test('maintenances with slots wait for a free one and for other zones, the oldest first', async () => {
  const cluster = await open();
  await cluster.maintain('a', 'node-1');
  await cluster.maintain('c', 'node-3', { slots: 2 });
  await cluster.maintain('b', 'node-2', { slots: 1 });
  expect(cluster.progress).toEqual({
    a: 'Drained',
    b: 'Waiting: no disruption slot is free: node node-1 has the maintenance a',
    c: 'Waiting: another zone is disrupted: node node-1 has the maintenance a',
  });
  await cluster.delete(nodeMaintenances, 'a');
  await cluster.maintain('d', 'node-4', { slots: 2 });
  expect(cluster.cordoned).toEqual(['node-3', 'node-4']);
});

test('a maintenance ends when it expires, and with its node or owner', async () => {
  const cluster = await open();
  await cluster.create(resources.namespaces, 'owner', {});
  const { uid } = cluster.fork.core.cache.of(resources.namespaces).get('owner')?.metadata ?? {};
  const metadata = { name: 'a', ownerReferences: [{ apiVersion: 'v1', kind: 'Namespace', name: 'owner', uid }] };
  await cluster.create(nodeMaintenances, 'a', { metadata, spec: { nodeName: 'node-1' } });
  await cluster.maintain('b', 'node-2');
  await cluster.maintain('c', 'node-3', { expiresAt: formatTime(cluster.fork.world.clock.wallMs() + 100_000) });
  await cluster.delete(resources.namespaces, 'owner');
  await cluster.delete(nodes, 'node-2');
  expect(cluster.progress).toEqual({ c: 'Drained' });
  await cluster.wait(80);
  expect([cluster.progress, cluster.cordoned]).toEqual([{}, []]);
});

test('the author needs the permissions for the same work by hand', async () => {
  const cluster = await open();
  const { core, world } = cluster.fork;
  const context = { requester: { user: 'ada', groups: [] }, cause: 'user:ada' };
  const object = { metadata: { name: 'a' }, spec: { nodeName: 'node-1', drain: { moveVolumes: true } } };
  const create = () => world.run(core.registry.create(nodeMaintenances, undefined, object, context));
  for (const [name, verb, resource] of [
    ['cordon', 'patch', 'nodes'],
    ['evict', 'create', 'pods/eviction'],
    ['move', 'patch', 'persistentvolumeclaims'],
  ] as const) {
    await expect(create()).rejects.toThrow(`may not ${verb} ${resource}`);
    await cluster.create(resources.clusterRoles, name, {
      rules: [{ apiGroups: [''], resources: [resource], verbs: [verb] }],
    });
    const binding = { roleRef: { kind: 'ClusterRole', name }, subjects: [{ kind: 'User', name: 'ada' }] };
    await cluster.create(resources.clusterRoleBindings, name, binding);
  }
  await create();
  await expect(cluster.maintain('b', 'node-1', { requester: 'Reboot' })).rejects.toThrow('must be User');
  await expect(cluster.patch(nodeMaintenances, 'a', { spec: { nodeName: 'node-2' } })).rejects.toThrow('spec.nodeName');
});

test('a user who may not list maintenances can plan a drain, and their cordons stay in the fork', async () => {
  const cluster = await open();
  await cluster.maintain('a', 'node-1');
  const { header, kvs } = await stateOf(cluster.fork);
  const limited = forkStateOf({
    header: { ...header, withheld: { [nodeMaintenances.resource]: [] } },
    objects: kvs.filter(({ key }) => !key.includes('nodemaintenances')),
    deletedPods: [],
  });
  expect((await MaintainedCluster.open(limited)).cordoned).toEqual(['node-1']);
  const { runs } = await plan(limited, { steps: [{ drain: { node: 'node-2' } }] });
  expect(runs[0]).toMatchObject({ findings: [], effects: [{ subject: 'node node-2 drained' }] });
});
