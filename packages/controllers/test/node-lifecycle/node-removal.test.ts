import { formatTime, resources, zoneLabel } from '@berth/api';
import { snapshotResources, withCloneRecord, withVolumeCopies } from '@berth/api/volume-copy';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { nodeLifecycleController } from '../../src/node-lifecycle/node-lifecycle-controller.ts';
import { nodeRemovalController } from '../../src/node-lifecycle/node-removal-controller.ts';
import { defaultTimings } from '../../src/settings.ts';
import { claim, volume } from '../support/claims.ts';

/** Connected nodes whose zone is the first letter of their name. They are removed after 15 minutes, unless they end in 0. */
class Nodes {
  readonly cluster: FakeCluster & { serverNames?(): readonly string[] } = new FakeCluster();
  readonly #loops = new Loops(this.cluster, [
    nodeLifecycleController(defaultTimings),
    nodeRemovalController(defaultTimings),
  ]);

  constructor(...names: readonly string[]) {
    for (const name of names) {
      const annotations = name.endsWith('0') ? {} : { 'berth.dev/remove-after': '15m' };
      const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: formatTime(this.cluster.now.wallMs) }];
      const status = { conditions, addresses: [{ type: 'InternalIP', address: `address-of-${name}` }] };
      this.cluster.create('nodes', {
        metadata: { name, annotations, labels: { [zoneLabel]: name.charAt(0) } },
        spec: {},
        status,
      });
      this.cluster.connect(name);
    }
    this.pass(1);
  }

  get names(): readonly string[] {
    return this.cluster.all('nodes').map(({ metadata }) => metadata.name);
  }

  conditionOf(name: string) {
    return this.cluster.at('nodes', name).status?.conditions?.find(({ type }) => type === 'RemovalBlocked');
  }

  set(how: 'connect' | 'disconnect', ...names: readonly string[]): void {
    for (const name of names) this.cluster[how](name);
    this.#loops.restart();
  }

  /** The new leader knows only the sessions of these nodes. */
  changeLeader(...connected: readonly string[]): void {
    for (const name of this.names) this.cluster.forgetSession(name);
    this.cluster.now = { ...this.cluster.now, observingSinceMonotonicMs: this.cluster.now.monotonicMs };
    this.set('connect', ...connected);
  }

  pass(minutes: number): void {
    for (let ms = 0; ms < minutes * 60_000; ms += 3_000) {
      this.#loops.settle();
      this.cluster.advance(3_000);
      this.#loops.wakeDue();
    }
    this.#loops.settle();
    expect(this.#loops.resyncWrites()).toEqual([]);
  }
}

test('only a node with the annotation is removed, after its time, and its status says when', () => {
  const nodes = new Nodes('a0', 'a1', 'a2');
  nodes.set('disconnect', 'a0', 'a1');
  const due = formatTime(nodes.cluster.now.wallMs + 903_000);
  nodes.pass(14.9);
  expect(nodes.conditionOf('a1')).toMatchObject({ status: 'False', message: expect.stringContaining(due) });
  nodes.pass(0.2);
  expect(nodes.names).toEqual(['a0', 'a2']);
  expect(nodes.cluster.events.at(-1)).toMatchObject({ reason: 'NodeRemoved', about: { metadata: { name: 'a1' } } });
});

test('a node that returns loses the condition, and its time starts again', () => {
  const nodes = new Nodes('a0', 'a1');
  for (let round = 0; round < 2; round++) {
    nodes.set('disconnect', 'a1');
    nodes.pass(14);
    nodes.set('connect', 'a1');
    nodes.pass(1);
    expect(nodes.conditionOf('a1')).toBeUndefined();
  }
});

test('a new leader continues from the stored time, but first gives the node a minute', () => {
  const nodes = new Nodes('a0', 'a1');
  nodes.set('disconnect', 'a1');
  nodes.pass(14.9);
  nodes.changeLeader('a0');
  nodes.pass(0.9);
  expect(nodes.names).toEqual(['a0', 'a1']);
  nodes.pass(0.2);
  expect(nodes.names).toEqual(['a0']);
});

test.each([3_600_000, -3_600_000])('a clock that jumps by %i ms does not shorten the time', (jumpMs) => {
  const nodes = new Nodes('a0', 'a1');
  nodes.set('disconnect', 'a1');
  nodes.pass(1);
  nodes.cluster.now = { ...nodes.cluster.now, wallMs: nodes.cluster.now.wallMs + jumpMs };
  nodes.set('connect', 'a0');
  nodes.pass(13);
  expect(nodes.names).toEqual(['a0', 'a1']);
  nodes.pass(2);
  expect(nodes.names).toEqual(['a0']);
});

test.each([
  ['ZoneLost', ['a1', 'a2']],
  ['AllNodesLost', ['a1', 'a2', 'b0']],
])('%s suspends the removal, and the time starts again when the first node returns', (reason, lost) => {
  const nodes = new Nodes('a1', 'a2', 'b0');
  nodes.set('disconnect', ...lost);
  nodes.pass(30);
  expect(nodes.conditionOf('a2')).toMatchObject({ status: 'True', reason });
  nodes.set('connect', 'a1');
  nodes.pass(14);
  expect(nodes.names).toEqual(['a1', 'a2', 'b0']);
  nodes.pass(2);
  expect(nodes.names).toEqual(['a1', 'b0']);
});

test('the last nodes of a zone, and of the cluster, are removed if an autoscaler has marked them', () => {
  const nodes = new Nodes('a1', 'a2');
  const taints = [{ key: 'ToBeDeletedByClusterAutoscaler', effect: 'NoSchedule' }];
  nodes.cluster.edit('nodes', 'a1', () => ({ spec: { taints } }));
  nodes.set('disconnect', 'a1', 'a2');
  nodes.pass(16);
  expect(nodes.names).toEqual(['a2']);
});

const onNode = (name: string) => {
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [name] }];
  return { nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } } };
};
const withCopies = (copies: object) => withVolumeCopies(volume('data', onNode('a0')) as never, copies);
const volumes = resources.persistentVolumes.resource;
const snapshot = withCloneRecord(
  { metadata: { name: 'data' }, spec: { volumeSnapshotRef: { namespace: 'shop', name: 'daily' } } } as never,
  {
    id: '1',
    nodeName: 'a1',
    task: { kind: 'clone' },
  } as never,
);
const writer = {
  nodeName: 'a1',
  containers: [],
  volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'data' } }],
};

test.each<[string, string, object]>([
  ['it holds volume data', volumes, volume('data', onNode('a1'))],
  ['it holds a copy of volume data', volumes, withCopies({ standby: { nodeName: 'a1', spare: 'spare' } })],
  ['it holds snapshot shop/daily (content data)', snapshotResources.contents, snapshot],
  [
    'it is in the maintenance data',
    resources.nodeMaintenances.resource,
    { metadata: { name: 'data' }, spec: { nodeName: 'a1' } },
  ],
  [
    'pod default/data may still write to a single-writer volume',
    'pods',
    { metadata: { namespace: 'default', name: 'data' }, spec: writer },
  ],
])('a node stays while %s', (why, resource, object) => {
  const nodes = new Nodes('a0', 'a1');
  nodes.cluster.create('persistentvolumeclaims', claim('data'));
  const { metadata } = nodes.cluster.create(resource, { ...object });
  const key = [metadata.namespace ?? [], metadata.name].flat().join('/');
  nodes.set('disconnect', 'a1');
  nodes.pass(20);
  const message = `the lost node is not removed, because ${why}`;
  expect(nodes.conditionOf('a1')).toMatchObject({ status: 'True', message });
  expect(nodes.cluster.events.filter(({ reason }) => reason === 'RemovalBlocked')).toMatchObject([{ message }]);
  nodes.cluster.edit(resource, key, (before) => ({ metadata: { ...before.metadata, finalizers: [] } }));
  nodes.cluster.delete(resource, key, { gracePeriodSeconds: 0 });
  nodes.pass(0.5);
  expect(nodes.names).toEqual(['a0']);
});

test('a volume that only waits to be erased keeps no node, but a retained one and orphaned directories do', () => {
  const nodes = new Nodes('a0', 'a1', 'a2', 'a3');
  for (const [name, persistentVolumeReclaimPolicy] of Object.entries({ a1: 'Delete', a2: 'Retain' }))
    nodes.cluster.create(volumes, {
      ...volume(name, { ...onNode(name), persistentVolumeReclaimPolicy }),
      status: { phase: 'Released' },
    });
  const conditions = nodes.cluster.at('nodes', 'a3').status?.conditions ?? [];
  nodes.cluster.editStatus('nodes', 'a3', { conditions: [...conditions, { type: 'OrphanedVolumes', status: 'True' }] });
  nodes.set('disconnect', 'a1', 'a2', 'a3');
  nodes.pass(16);
  expect(nodes.names).toEqual(['a0', 'a2', 'a3']);
});

test("a node with a server's address or name stays", () => {
  const nodes = new Nodes('a0', 'a1', 'a2');
  nodes.cluster.servers = [{ ip: 'address-of-a1', port: 6443 }];
  nodes.cluster.serverNames = () => ['a2'];
  nodes.set('disconnect', 'a1', 'a2');
  nodes.pass(20);
  expect(['a1', 'a2'].map((name) => nodes.conditionOf(name)?.reason)).toEqual(['Server', 'Server']);
});
