import { resources } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { condition, namesOf } from '../../../../test/support/controllers/fixtures.ts';
import { imageOf } from '../../../../test/support/controllers/running-workloads.ts';
import { SimulatedNodes, toleratesUnreachable, webSelector, webTemplate } from '../support/simulated-nodes.ts';

const key = 'default/web';
const rolling = (maxSurge: number, maxUnavailable: number) => ({
  type: 'RollingUpdate',
  rollingUpdate: { maxSurge, maxUnavailable },
});
const byZone = { 'berth.dev/upgrade-domains': 'topology.kubernetes.io/zone' };

interface Case {
  readonly title: string;
  readonly kind: 'deployments' | 'statefulSets' | 'daemonSets' | 'replicaSets' | 'replicationControllers' | 'jobs';
  readonly spec: object;
  readonly annotations?: object;
  /** The images of the ready pods while the node is away, and after it has returned. */
  readonly during: string;
  readonly after: string;
  readonly waiting?: string;
}

const deployment = { kind: 'deployments', during: 'v2 v2 v2', after: 'v2 v2 v2' } as const;
/** A replica with an identity cannot move, and stopping a second one would risk the quorum. */
const statefulSet = { kind: 'statefulSets', during: 'v1 v1', after: 'v2 v2 v2', waiting: 'NodeLost' } as const;
const daemonSet = { kind: 'daemonSets', during: 'v2 v2', after: 'v2 v2 v2' } as const;
const onDelete = {
  spec: { updateStrategy: { type: 'OnDelete' } },
  during: 'v1 v1',
  after: 'v1 v1 v1',
  waiting: 'NodeLost',
};
const replicaSet = { during: 'v1 v1 v1', after: 'v1 v1 v1' };

const cases: readonly Case[] = [
  { ...deployment, title: 'Deployment, maxSurge', spec: { strategy: rolling(1, 0) } },
  { ...deployment, title: 'Deployment, maxUnavailable', spec: { strategy: rolling(0, 1) } },
  { ...deployment, title: 'Deployment, Recreate', spec: { strategy: { type: 'Recreate' } } },
  { ...deployment, title: 'Deployment, zone by zone', spec: { strategy: rolling(1, 0) }, annotations: byZone },
  {
    ...deployment,
    title: 'Deployment, auto-rollback',
    spec: { strategy: rolling(1, 0) },
    annotations: { 'berth.dev/auto-rollback': '5s' },
  },
  { ...statefulSet, title: 'StatefulSet, OrderedReady', spec: {} },
  { ...statefulSet, title: 'StatefulSet, Parallel', spec: { podManagementPolicy: 'Parallel' } },
  { ...statefulSet, title: 'StatefulSet, zone by zone', spec: {}, annotations: byZone },
  {
    ...statefulSet,
    title: 'StatefulSet, maxUnavailable 2',
    spec: { podManagementPolicy: 'Parallel', updateStrategy: { rollingUpdate: { maxUnavailable: 2 } } },
    during: 'v2 v2',
  },
  { ...statefulSet, ...onDelete, title: 'StatefulSet, OnDelete' },
  { ...daemonSet, title: 'DaemonSet, maxUnavailable', spec: { updateStrategy: rolling(0, 1) } },
  { ...daemonSet, title: 'DaemonSet, maxSurge', spec: { updateStrategy: rolling(1, 0) } },
  { ...daemonSet, title: 'DaemonSet, zone by zone', spec: { updateStrategy: rolling(0, 1) }, annotations: byZone },
  { ...daemonSet, ...onDelete, title: 'DaemonSet, OnDelete' },
  { ...replicaSet, title: 'ReplicaSet', kind: 'replicaSets', spec: {} },
  {
    ...replicaSet,
    title: 'ReplicationController',
    kind: 'replicationControllers',
    spec: { selector: webSelector.matchLabels },
  },
  { title: 'Job', kind: 'jobs', spec: { parallelism: 3 }, during: 'v1 v1', after: 'v1 v1 v1' },
];

function start({ annotations, kind, spec }: Pick<Case, 'annotations' | 'kind' | 'spec'>, podSpec: object = {}) {
  const nodes = new SimulatedNodes(['a1', 'b1', 'c1']);
  const { resource } = resources[kind];
  nodes.create(
    kind,
    { replicas: 3, selector: webSelector, template: webTemplate('v1', podSpec), ...spec },
    annotations,
  );
  return {
    nodes,
    images: () => nodes.readyPods.map(imageOf).sort().join(' '),
    waiting: () => condition(nodes.cluster.at(resource, key), 'Waiting'),
    update: () =>
      nodes.cluster.edit(resource, key, (object) => ({
        spec: { ...object.spec, template: webTemplate('v2', podSpec) },
      })),
  };
}

describe.each(['a1', 'c1'])('while node %s is lost', (lost) => {
  test.each(cases)('$title: an update leaves "$during" ready, and "$after" when the node is back', (each) => {
    const { images, nodes, update, waiting } = start(each);
    nodes.disconnect(lost);
    nodes.pass(10);
    update();
    nodes.pass(60);
    expect(images()).toBe(each.during);
    expect(waiting()?.reason).toBe(each.waiting);
    nodes.connect(lost);
    nodes.pass(60);
    expect(images()).toBe(each.after);
    expect(nodes.pods).toHaveLength(3);
  });
});

test.each(cases.flatMap((each) => [1, 3].map((seconds) => ({ ...each, seconds }))))(
  '$title: a node that is lost $seconds s into an update costs no more than its own pod',
  (each) => {
    for (const lost of ['a1', 'b1', 'c1']) {
      const { nodes, update } = start(each);
      update();
      nodes.pass(each.seconds);
      nodes.disconnect(lost);
      nodes.pass(30);
      const ready = nodes.readyPods.map(imageOf).sort().join(' ');
      if (each.kind === 'deployments') expect(ready, lost).toBe(each.during);
      else expect(nodes.pods.filter(({ spec }) => spec.nodeName !== lost).length, lost).toBeGreaterThanOrEqual(2);
    }
  },
);

test('Recreate stops no pod while it has to wait for one that tolerates the loss of its node', () => {
  const recreate = { kind: 'deployments', spec: { strategy: { type: 'Recreate' } } } as const;
  const { images, nodes, update, waiting } = start(recreate, toleratesUnreachable(60));
  nodes.disconnect('c1');
  nodes.pass(10);
  update();
  nodes.pass(40);
  expect(images()).toBe('v1 v1');
  expect(waiting()).toMatchObject({ reason: 'NodeLost', message: expect.stringContaining('for node c1') });
  nodes.pass(20);
  expect(images()).toBe('v2 v2 v2');
});

test.each(['OrderedReady', 'Parallel'])(
  'an update of a StatefulSet (%s) deletes no disconnected pod',
  (podManagementPolicy) => {
    const { nodes, update } = start({ kind: 'statefulSets', spec: { podManagementPolicy } });
    nodes.disconnect('a1', 'b1');
    nodes.pass(10);
    update();
    nodes.pass(30);
    expect(namesOf(nodes.pods)).toEqual(['web-0', 'web-1', 'web-2']);
  },
);

test('a StatefulSet recreates a deleted pod although the node of an earlier one is lost', () => {
  const { nodes } = start({ kind: 'statefulSets', spec: {} });
  nodes.disconnect('a1');
  nodes.pass(10);
  nodes.cluster.delete('pods', 'default/web-2');
  nodes.pass(5);
  expect(namesOf(nodes.readyPods)).toEqual(['web-1', 'web-2']);
});

test('the pod of a lost node leaves its quota to its replacement', () => {
  const { nodes } = start({ kind: 'replicaSets', spec: {} });
  nodes.create('resourceQuotas', { hard: { pods: '3' } });
  nodes.disconnect('a1');
  nodes.pass(2);
  expect(nodes.cluster.at('resourcequotas', key).status).toMatchObject({ used: { pods: '2' } });
});

test.each([2, 4, 5])('an update zone by zone finishes when a node with a new pod is lost after %i s', (seconds) => {
  for (const lost of ['a1', 'b1', 'c1']) {
    const spec = { replicas: 6, strategy: rolling(1, 0) };
    const { images, nodes, update } = start({ kind: 'deployments', spec, annotations: byZone });
    update();
    nodes.pass(seconds);
    nodes.disconnect(lost);
    nodes.pass(30);
    expect(images(), lost).toBe('v2 v2 v2 v2 v2 v2');
  }
});
