import { selectsNode } from '@berth/api';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster, type Loose } from '../../../../test/support/controllers/fake-cluster.ts';
import { makeReady, node } from '../../../../test/support/controllers/fixtures.ts';
import { Loops, runTwice } from '../../../../test/support/controllers/loops.ts';
import { daemonSetController } from '../../src/daemon-set/daemon-set-controller.ts';

const resource = 'daemonsets.apps';
const key = 'default/web';

let cluster: FakeCluster;
let loops: Loops;
beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [daemonSetController]);
  for (const name of ['n1', 'n2', 'n3']) cluster.create('nodes', node(name));
});

const template = (image: string, spec: object = {}) => ({
  metadata: { labels: { app: 'web' } },
  spec: { containers: [{ name: 'web', image }], ...spec },
});

function create(spec: object = {}): void {
  cluster.create(resource, {
    apiVersion: 'apps/v1',
    kind: 'DaemonSet',
    metadata: { name: 'web', namespace: 'default' },
    spec: { selector: { matchLabels: { app: 'web' } }, template: template('web:1'), ...spec },
  });
  loops.settle();
}

/** Where the scheduler will put a pod, or has put it. */
function placeOf({ spec }: Loose): string {
  const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return spec.nodeName ?? required?.nodeSelectorTerms[0]?.matchFields?.[0]?.values?.[0] ?? '';
}

const active = () => cluster.all('pods').filter(({ metadata }) => metadata.deletionTimestamp === undefined);
const places = () => active().map(placeOf).sort();

function readyAll(): void {
  for (const pod of active()) if (pod.status?.phase !== 'Running') makeReady(cluster, pod.metadata.name, placeOf(pod));
  loops.settle();
}

test('every node has a pod, also one that comes later', () => {
  create();
  expect(places()).toEqual(['n1', 'n2', 'n3']);
  cluster.create('nodes', node('n4'));
  loops.settle();
  expect(places()).toEqual(['n1', 'n2', 'n3', 'n4']);
  readyAll();
  expect(cluster.at(resource, key).status).toMatchObject({
    desiredNumberScheduled: 4,
    currentNumberScheduled: 4,
    numberReady: 4,
    numberAvailable: 4,
    updatedNumberScheduled: 4,
  });
  expect(runTwice(cluster, daemonSetController, key).writes).toEqual([]);
});

test('only eligible nodes have a pod, and it is deleted from a node that becomes ineligible', () => {
  cluster.edit('nodes', 'n1', ({ metadata }) => ({ metadata: { ...metadata, labels: { disk: 'fast' } } }));
  cluster.edit('nodes', 'n2', ({ metadata }) => ({ metadata: { ...metadata, labels: { disk: 'fast' } } }));
  create({ template: template('web:1', { nodeSelector: { disk: 'fast' } }) });
  expect(places()).toEqual(['n1', 'n2']);
  cluster.edit('nodes', 'n2', ({ metadata }) => ({ metadata: { ...metadata, labels: {} } }));
  loops.settle();
  expect(places()).toEqual(['n1']);
});

const label = (name: string, labels: object) =>
  cluster.edit('nodes', name, ({ metadata }) => ({ metadata: { ...metadata, labels } }));

test('a node must have every label of the selector', () => {
  label('n1', { disk: 'fast' });
  label('n2', { disk: 'fast', zone: 'east' });
  label('n3', { zone: 'east' });
  create({ template: template('web:1', { nodeSelector: { disk: 'fast', zone: 'east' } }) });
  expect(places()).toEqual(['n2']);
});

test('one term of an affinity is enough, and each pod can go to its node and to no other', () => {
  label('n1', { zone: 'east' });
  label('n2', { zone: 'west' });
  const nodeSelectorTerms = ['east', 'west'].map((zone) => ({
    matchExpressions: [{ key: 'zone', operator: 'In', values: [zone] }],
  }));
  const affinity = { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } };
  create({ template: template('web:1', { affinity }) });
  const open = active().map(({ spec }) => {
    const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
    return cluster
      .all('nodes')
      .flatMap(({ metadata: { name, labels = {} } }) =>
        required === undefined || selectsNode(required, { name, labels }) ? [name] : [],
      );
  });
  expect(open.sort()).toEqual([['n1'], ['n2']]);
});

test('of two pods on one node the older one stays', () => {
  create();
  const before = active();
  const [{ metadata, spec }] = before as [Loose];
  const { labels, namespace, ownerReferences } = metadata;
  cluster.advance(60_000);
  cluster.create('pods', { metadata: { name: 'a-double', namespace, labels, ownerReferences }, spec });
  loops.settle();
  expect(active()).toEqual(before);
});

test('a cordon does not keep it away, a taint that it does not tolerate does', () => {
  const taints = (list: readonly object[]) => ({ spec: { taints: list } });
  cluster.edit('nodes', 'n1', () => taints([{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }]));
  cluster.edit('nodes', 'n2', () => taints([{ key: 'team', value: 'a', effect: 'NoSchedule' }]));
  create();
  expect(places()).toEqual(['n1', 'n3']);
  cluster.edit('nodes', 'n3', () => taints([{ key: 'team', value: 'a', effect: 'NoExecute' }]));
  loops.settle();
  expect(places()).toEqual(['n1']);
});

test('an update replaces pods one at a time, and unavailable ones immediately', () => {
  create();
  readyAll();
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, template: template('web:2') } }));
  loops.settle();
  const old = () => active().filter(({ spec }) => spec.containers?.[0]?.image === 'web:1');
  expect(old()).toHaveLength(2);
  for (const pod of cluster.all('pods'))
    if (pod.metadata.deletionTimestamp !== undefined) cluster.finishDeletion(`default/${pod.metadata.name}`);
  loops.settle();
  expect(old()).toHaveLength(2);
  readyAll();
  expect(old()).toHaveLength(1);
});

test('the next pod of a node is created when the previous one is gone, because both may need the same port', () => {
  create();
  readyAll();
  const [{ metadata }] = active() as [Loose];
  cluster.edit('pods', `default/${metadata.name}`, () => ({
    metadata: { ...metadata, deletionTimestamp: '2026-01-01T00:00:00Z' },
  }));
  loops.settle();
  expect(active()).toHaveLength(2);
  cluster.finishDeletion(`default/${metadata.name}`);
  loops.settle();
  expect(places()).toEqual(['n1', 'n2', 'n3']);
});

test('a pod that its node rejects is created again, with a backoff', () => {
  create();
  const [{ metadata }] = active() as [Loose];
  cluster.editStatus('pods', `default/${metadata.name}`, { phase: 'Failed', reason: 'NodePorts' });
  loops.settle();
  const names = () => active().map(({ metadata: { name } }) => name);
  expect(names()).toContain(metadata.name);
  cluster.advance(2_000);
  loops.wakeDue();
  loops.settle();
  expect(names()).not.toContain(metadata.name);
  expect(places()).toEqual(['n1', 'n2', 'n3']);
});

test('a pod that waits for a deleted node is deleted', () => {
  create();
  cluster.delete('nodes', 'n2');
  loops.settle();
  expect(places()).toEqual(['n1', 'n3']);
});

test('its name can have any valid length, because pods carry only the revision hash', () => {
  create();
  const revision = cluster.all('controllerrevisions.apps')[0]?.metadata.name;
  expect(active().map(({ metadata }) => `web-${metadata.labels?.['controller-revision-hash']}`)).toEqual(
    places().map(() => revision),
  );
});

test('with maxSurge, the new pod is available before the old one is deleted', () => {
  create({ updateStrategy: { type: 'RollingUpdate', rollingUpdate: { maxSurge: 1, maxUnavailable: 0 } } });
  readyAll();
  cluster.edit(resource, key, ({ spec }) => ({ spec: { ...spec, template: template('web:2') } }));
  loops.settle();
  expect(active()).toHaveLength(4);
  readyAll();
  expect(active().filter(({ status }) => status?.phase === 'Running').length).toBeGreaterThanOrEqual(3);
});

test('a second revision of the same template, as out of a backup, changes nothing', () => {
  create();
  readyAll();
  const [first] = cluster.all('controllerrevisions.apps') as readonly [Loose];
  const { namespace, ownerReferences } = first.metadata;
  const labels = { app: 'web', 'controller-revision-hash': 'copy' };
  const metadata = { name: 'web-copy', namespace, labels, ownerReferences };
  cluster.create('controllerrevisions.apps', { ...first, metadata, revision: 2 });
  expect(daemonSetController.reconcile(cluster, key, cluster.now).writes).toEqual([]);
});

test.each<[string, readonly object[], readonly string[]]>([
  ['names', [{ matchFields: [{ key: 'metadata.name', operator: 'NotIn', values: ['n2'] }] }], ['n1', 'n3']],
  ['labels', [{ matchExpressions: [{ key: 'absent', operator: 'DoesNotExist' }] }], ['n1', 'n2', 'n3']],
])('each pod fits its own node alone, where the template chooses several by %s', (_how, nodeSelectorTerms, chosen) => {
  const nodeAffinity = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } };
  create({ template: template('web:1', { affinity: { nodeAffinity } }) });
  const fitting = active().map(({ spec }) => {
    const required = spec.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
    return ['n1', 'n2', 'n3'].filter((name) => required === undefined || selectsNode(required, { name, labels: {} }));
  });
  expect(fitting.map(String).sort()).toEqual(chosen);
});
