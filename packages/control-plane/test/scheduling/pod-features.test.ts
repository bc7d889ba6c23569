import { buildVersionAnnotation, type Node, type Pod, regionLabel, resources, zoneLabel } from '@berth/api';
import { sealAnnotation } from '@berth/api/internal';
import { lostFeatures } from '@berth/controllers';
import { memoryStore } from '@berth/store';
import { ownBuild } from '@berth/upgrade';
import { realWorld } from '@berth/world';
import { expect, onTestFinished, test } from 'vitest';
import { admin, newest, openTestRegistry, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { podForAgent } from '../../src/earlier-releases/unsupported-pods.ts';
import { NodeAssignment } from '../../src/gateway/node-assignment.ts';
import { mergedNodeStatus } from '../../src/gateway/node-description.ts';
import { ClusterFeed } from '../../src/scheduling/cluster-feed.ts';
import { standardSchedulers } from '../../src/scheduling/placement-engine.ts';
import { podTopologyLabels } from '../../src/scheduling/pod-topology.ts';
import { sessionFor, takeStep } from '../../src/scheduling/session-step.ts';
import { declaredFeaturesAdmission, featureAdmission } from '../../src/upgrade/server-features.ts';

const strict = { securityContext: { supplementalGroupsPolicy: 'Strict' } };
const ownedBy = (apiVersion: string) => ({
  ownerReferences: [{ apiVersion, kind: 'DaemonSet', name: 'd', uid: 'd', controller: true }],
});
const node = (name: string, version = '0.3.0'): Node => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: {
    name,
    labels: { [zoneLabel]: name, [regionLabel]: 'eu', other: 'x' },
    annotations: { [buildVersionAnnotation]: version },
  },
  spec: {},
  status: { allocatable: { cpu: '4', pods: '3' }, conditions: [{ type: 'Ready', status: 'True' }] },
});

async function clusterOf(...nodes: readonly Node[]) {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const servers = stack.use(memoryStore(realWorld));
  const { cache, registry, store } = stack.use(
    await openTestRegistry({
      admission: (objects) => [featureAdmission(servers, 's1', realWorld, objects), podTopologyLabels(objects)],
    }),
  );
  const cached = async (write: Promise<unknown>) => {
    await write;
    await cache.waitFor((await store.range({ from: '/', consistency: newest })).revision);
  };
  const create = (kind: keyof typeof resources, object: object) =>
    cached(
      registry.create(resources[kind].resource, resources[kind].namespaced ? 'default' : undefined, object, admin),
    );
  const change = (
    kind: keyof typeof resources,
    name: string,
    spec: object,
    part: Parameters<typeof registry.modify>[1] = 'object',
  ) =>
    cached(
      registry.modify(
        { resource: resources[kind].resource, namespace: 'default', name },
        part,
        (now: object) => ({ ...now, spec: { ...(now as Pod).spec, ...spec } }),
        admin,
      ),
    );
  const bind = (name: string, nodeName: string) =>
    cached(registry.typed.bind({ namespace: 'default', pod: name, nodeName }, admin));
  for (const each of nodes) await create('nodes', each);
  const feed = stack.use(new ClusterFeed(cache, { onChanges() {}, onAssigned() {}, onGone() {} }));
  const session = sessionFor(standardSchedulers);
  const schedule = () => {
    const { placed, rejected } = takeStep(session, { changes: feed.take(100), decisions: 100, reviews: 0 }, () => 0);
    return { nodes: placed.map((each) => each.node), why: rejected[0]?.message };
  };
  const seal = () =>
    cached(
      registry.update(
        { resource: 'namespaces', name: 'default' },
        { metadata: { name: 'default', annotations: { [sealAnnotation]: 'true' } } },
        { requester: { user: 'server', groups: ['system:servers'] }, cause: 'test' },
      ),
    );
  return { bind, cache, change, create, registry, schedule, seal };
}

test('no write gives a pod with a new field to an earlier agent', async () => {
  const { bind, change, create, schedule } = await clusterOf(node('old', '0.2.0'), node('new'));
  const refusal = 'supplementalGroupsPolicy: Forbidden: the agent of node old ignores strict';
  await expect(create('pods', pod('p', strict))).rejects.toThrow(refusal);
  await expect(create('pods', pod('p', strict, ownedBy('example.com/v1')))).rejects.toThrow(refusal);
  await expect(create('pods', pod('p', { ...strict, nodeName: 'old' }, ownedBy('apps/v1')))).rejects.toThrow(refusal);
  const template = pod('t', strict, { labels: { a: 'b' } });
  await expect(
    create('daemonSets', { metadata: { name: 'd' }, spec: { selector: { matchLabels: { a: 'b' } }, template } }),
  ).rejects.toThrow(refusal);
  const nodeSelectorTerms = [{ matchFields: [{ key: 'metadata.name', operator: 'In', values: ['old'] }] }];
  const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } };
  await create('pods', pod('daemon', { ...strict, affinity }, ownedBy('apps/v1')));
  expect(schedule()).toEqual({ nodes: [], why: expect.stringContaining('too old') });
  await expect(bind('daemon', 'old')).rejects.toThrow(refusal);
  await bind('daemon', 'new');

  const env = [{ name: 'A', valueFrom: { fileKeyRef: { volumeName: 'v', path: 'env', key: 'A' } } }];
  const debug = async (nodeName: string) => {
    await create('pods', pod(nodeName, { nodeName, volumes: [{ name: 'v', emptyDir: {} }] }));
    await change(
      'pods',
      nodeName,
      { ephemeralContainers: [{ name: 'debug', image: 'web', env }] },
      'ephemeralcontainers',
    );
  };
  await debug('new');
  await expect(debug('old')).rejects.toThrow('spec.ephemeralContainers[0].env: Forbidden');
});

test('a downgrade names the pod, and an agent that was downgraded anyway gets it as failed', async () => {
  const { cache, create } = await clusterOf(node('n1'));
  await create('pods', pod('p', { ...strict, nodeName: 'n1' }, ownedBy('apps/v1')));
  expect(lostFeatures(cache, '0.2.0')).toEqual([['strictGroups', ['Pod default/p']]]);
  const statusFor = (version: string) =>
    new NodeAssignment('n1', cache, node('n1', version))
      .pod('default/p')
      .flatMap((each) => (each.$case === 'pod' ? JSON.parse(String(each.value.pod)).status : []));
  expect(statusFor('0.3.0')).toMatchObject([{ phase: 'Pending' }]);
  expect(statusFor('0.2.0')).toMatchObject([{ phase: 'Failed', reason: 'PodFeatureUnsupported' }]);
  const ended = { ...pod('p', strict), status: { phase: 'Succeeded' } } as Pod;
  expect(podForAgent(ended, node('n1', '0.2.0')).status?.phase).toBe('Succeeded');
  const stored = { ...node('n1'), status: { declaredFeatures: ['A'] } };
  expect(mergedNodeStatus(stored, { node: node('n1'), status: {} }, '')?.status).not.toHaveProperty('declaredFeatures');
});

test('a sealed pod is neither scheduled on an earlier agent nor bound to it', async () => {
  const { bind, create, schedule, seal } = await clusterOf(node('old', '0.5.0'));
  await seal();
  const refusal = 'the agent of node old ignores sealed namespaces';
  await expect(create('pods', pod('p', { nodeName: 'old' }))).rejects.toThrow(refusal);
  await create('pods', pod('p'));
  expect(schedule()).toEqual({ nodes: [], why: expect.stringContaining('too old') });
  await expect(bind('p', 'old')).rejects.toThrow(refusal);
  await create('nodes', node('new', '0.6.0'));
  expect(schedule().nodes).toEqual(['new']);
  await bind('p', 'new');
});

test('an agent gets a sealed namespace before its pod, or when it is sealed, and an earlier agent gets the pod as failed', async () => {
  const { cache, create, seal } = await clusterOf(node('n1', '0.6.0'));
  await create('pods', pod('p', { nodeName: 'n1' }));
  const assignment = (version: string) => new NodeAssignment('n1', cache, node('n1', version));
  const objects = (messages: ReturnType<NodeAssignment['pod']>): unknown[] =>
    messages.flatMap(({ value }) => JSON.parse(String('pod' in value ? value.pod : 'object' in value && value.object)));
  const running = assignment('0.6.0');
  expect(objects(running.pod('default/p'))).toMatchObject([{ kind: 'Pod' }]);
  await seal();
  const namespace = { kind: 'Namespace', metadata: { annotations: { [sealAnnotation]: 'true' } } };
  expect(running.selecting({ kind: 'Namespace', namespace: '', name: 'default' })).toEqual(['default/p']);
  expect(objects(running.selected('default/p'))).toMatchObject([namespace]);
  expect(objects(assignment('0.6.0').pod('default/p'))).toMatchObject([namespace, { status: { phase: 'Pending' } }]);
  expect(objects(assignment('0.5.0').pod('default/p')).at(-1)).toMatchObject({ status: { phase: 'Failed' } });
});

test("a bound pod loses its nomination, gets its node's zone and region, and keeps labels of its own", async () => {
  const { bind, cache, create, registry } = await clusterOf(node('a'));
  await create('pods', pod('bound'));
  await registry.typed.modify(
    resources.pods,
    { namespace: 'default', name: 'bound' },
    'status',
    (now) => ({ ...now, status: { ...now.status, nominatedNodeName: 'a' } }),
    admin,
  );
  await bind('bound', 'a');
  expect(cache.of(resources.pods).get('default/bound')?.status).not.toHaveProperty('nominatedNodeName');
  await create('pods', pod('named', { nodeName: 'a' }, { labels: { [zoneLabel]: 'own' } }));
  const labelsOf = (name: string) => cache.of('pods').get(`default/${name}`)?.metadata.labels;
  expect(labelsOf('bound')).toEqual({ [zoneLabel]: 'a', [regionLabel]: 'eu' });
  expect(labelsOf('named')).toEqual({ [zoneLabel]: 'own', [regionLabel]: 'eu' });
});

const member = (name: string, spec: object = {}) => pod(name, { schedulingGroup: { podGroupName: 'g' }, ...spec });
const gang = (minCount: number) => ({ schedulingPolicy: { gang: { minCount } } });

test('pods wait for their PodGroup and its minimum, and further pods follow one by one', async () => {
  const { change, create, schedule } = await clusterOf(node('a', '0.2.0'));
  await create('pods', member('0', { nodeSelector: { none: 'none' } }));
  for (const name of '1234') await create('pods', member(name));
  expect(schedule()).toEqual({ nodes: [], why: expect.stringContaining('PodGroup default/g, which does not exist') });
  await create('podGroups', { metadata: { name: 'g' }, spec: gang(4) });
  expect(schedule()).toEqual({ nodes: [], why: expect.stringContaining('at most 3 fit') });
  await change('podGroups', 'g', gang(2));
  expect(schedule().nodes).toEqual(['a', 'a', 'a']);
  await create('nodes', node('b'));
  expect(schedule().nodes).toEqual(['b']);
});

test.each([
  [{ schedulingPolicy: { basic: {} } }, 4],
  [{ ...gang(2), schedulingConstraints: { topology: [{ key: zoneLabel }] } }, 3],
])('the PodGroup %j gets %i of four pods into two zones of three', async (spec, count) => {
  const { create, schedule } = await clusterOf(node('a'), node('b'));
  for (const name of '1234') await create('pods', member(name));
  schedule();
  await create('podGroups', { metadata: { name: 'g' }, spec });
  expect(schedule().nodes).toHaveLength(count);
});

test('with preventPodSchedulingIfMissing, a pod waits for a node with its driver', async () => {
  const { create, schedule } = await clusterOf(node('a'), node('b'));
  const metadata = { name: 'disk' };
  await create('storageClasses', { metadata, provisioner: 'disk', volumeBindingMode: 'WaitForFirstConsumer' });
  const spec = {
    accessModes: ['ReadWriteOnce'],
    resources: { requests: { storage: '1Gi' } },
    storageClassName: 'disk',
  };
  await create('persistentVolumeClaims', { metadata, spec });
  await create('csiDrivers', { metadata, spec: { preventPodSchedulingIfMissing: true } });
  await create('pods', pod('p', { volumes: [{ name: 'v', persistentVolumeClaim: { claimName: 'disk' } }] }));
  expect(schedule().why).toContain("2 node(s) didn't have the storage driver disk");
  await create('csiNodes', { metadata: { name: 'b' }, spec: { drivers: [{ name: 'disk', nodeID: 'b' }] } });
  expect(schedule().nodes).toEqual(['b']);
});

test('new pod fields and declared features wait for all servers', async () => {
  const members = ['s1', 's2'].map((name) => ({
    apiAddress: '',
    gatewayAddress: '',
    peerAddress: '',
    name,
    memberId: name,
    role: 'voter' as const,
  }));
  await using servers = memoryStore(realWorld, { members });
  await using fixture = await openTestRegistry({
    admission: () => [featureAdmission, declaredFeaturesAdmission].map((step) => step(servers, 's1', realWorld)),
  });
  const { typed } = fixture.registry;
  await typed.create(resources.nodes, undefined, node('n1'), admin);
  const reportWith = async (version: string) => {
    const value = Buffer.from(JSON.stringify({ name: 's2', build: { ...ownBuild(), version } }));
    await servers.txn({ compare: [], success: [{ kind: 'put', key: '/berth/servers/s2', value }], cause: 'test' });
    const { written } = await typed.modify(
      resources.nodes,
      { name: 'n1' },
      'status',
      (now) => ({ ...now, status: { ...now.status, declaredFeatures: ['A'] } }),
      admin,
    );
    return written.object();
  };
  const withheld = await reportWith('0.2.0');
  expect(withheld.status).not.toHaveProperty('declaredFeatures');
  // A write would wake the node's registration, which would then write again.
  expect(await reportWith('0.2.0')).toEqual(withheld);
  await expect(typed.create(resources.pods, 'default', member('p'), admin)).rejects.toThrow('(s2) ignores PodGroups');
  expect((await reportWith('0.3.0')).status?.declaredFeatures).toEqual(['A']);
});
