import { type Node, type Pod, regionLabel, resources, sealAnnotation, zoneLabel } from '@berth/api';
import { expect, onTestFinished, test } from 'vitest';
import { admin, newest, openTestRegistry, pod } from '../../../../test/support/registry/registry-fixture.ts';
import { NodeAssignment } from '../../src/gateway/node-assignment.ts';
import { ClusterFeed } from '../../src/scheduling/cluster-feed.ts';
import { standardSchedulers } from '../../src/scheduling/placement-engine.ts';
import { podTopologyLabels } from '../../src/scheduling/pod-topology.ts';
import { sessionFor, takeStep } from '../../src/scheduling/session-step.ts';

const node = (name: string): Node => ({
  apiVersion: 'v1',
  kind: 'Node',
  metadata: {
    name,
    labels: { [zoneLabel]: name, [regionLabel]: 'eu', other: 'x' },
  },
  spec: {},
  status: { allocatable: { cpu: '4', pods: '3' }, conditions: [{ type: 'Ready', status: 'True' }] },
});

async function clusterOf(...nodes: readonly Node[]) {
  const stack = new AsyncDisposableStack();
  onTestFinished(() => stack.disposeAsync());
  const { cache, registry, store } = stack.use(
    await openTestRegistry({
      admission: (objects) => [podTopologyLabels(objects)],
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

test('an agent gets a sealed namespace before its pod, or when it is sealed', async () => {
  const { cache, create, seal } = await clusterOf(node('n1'));
  await create('pods', pod('p', { nodeName: 'n1' }));
  const assignment = () => new NodeAssignment('n1', cache);
  const objects = (messages: ReturnType<NodeAssignment['pod']>): unknown[] =>
    messages.flatMap(({ value }) => JSON.parse(String('pod' in value ? value.pod : 'object' in value && value.object)));
  const running = assignment();
  expect(objects(running.pod('default/p'))).toMatchObject([{ kind: 'Pod' }]);
  await seal();
  const namespace = { kind: 'Namespace', metadata: { annotations: { [sealAnnotation]: 'true' } } };
  expect(running.selecting({ kind: 'Namespace', namespace: '', name: 'default' })).toEqual(['default/p']);
  expect(objects(running.selected('default/p'))).toMatchObject([namespace]);
  expect(objects(assignment().pod('default/p'))).toMatchObject([namespace, { status: { phase: 'Pending' } }]);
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
  const { change, create, schedule } = await clusterOf(node('a'));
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
