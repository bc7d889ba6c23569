import { resources } from '@berth/api';
import { describe, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { condition, makeReady, namesOf, pod, settings } from '../../../../test/support/controllers/fixtures.ts';
import { Loops, runTwice } from '../../../../test/support/controllers/loops.ts';
import { imageOf } from '../../../../test/support/controllers/running-workloads.ts';
import { disruptionBudgetController } from '../../src/disruption/disruption-budget-controller.ts';
import { accountSecretsController } from '../../src/namespace/service-account-secrets.ts';
import { unusedClaimController } from '../../src/volume/unused-claims.ts';
import { claim } from '../support/claims.ts';
import { SimulatedNodes, webSelector, webTemplate } from '../support/simulated-nodes.ts';

// The expectations in this file are what Kubernetes does.

const key = 'default/web';
const metadata = { name: 'web', namespace: 'default' };

function start(kind: keyof typeof resources, spec: object) {
  const nodes = new SimulatedNodes(['a1', 'b1']);
  const { cluster } = nodes;
  const { resource } = resources[kind];
  nodes.create(kind, { selector: webSelector, template: webTemplate(), ...spec });
  return {
    nodes,
    cluster,
    status: () => cluster.at(resource, key).status,
    reasons: () => cluster.events.map(({ reason }) => reason),
    edit(change: object): void {
      cluster.edit(resource, key, (object) => ({ spec: { ...object.spec, ...change } }));
      nodes.pass(10);
    },
  };
}

describe('StatefulSet', () => {
  test('pods have a generateName, and revisions the label controller.kubernetes.io/hash', () => {
    const { cluster } = start('statefulSets', {});
    const [revision] = cluster.all('controllerrevisions.apps');
    const name = revision?.metadata.name ?? '';
    expect(revision?.metadata.labels).toEqual({
      app: 'web',
      'controller.kubernetes.io/hash': name.slice('web-'.length),
    });
    expect(cluster.at('pods', 'default/web-0').metadata).toMatchObject({
      generateName: 'web-',
      labels: { 'controller-revision-hash': name },
    });
  });

  test('an update waits for a pod that is not ready at the revision that serves', () => {
    const { edit, nodes } = start('statefulSets', { replicas: 2 });
    nodes.booting.add('a1');
    nodes.pass(1);
    edit({ template: webTemplate('v2') });
    expect(nodes.pods.map(imageOf)).toEqual(['v1', 'v1']);
  });

  test('with OnDelete the current revision moves after all pods were replaced', () => {
    const { cluster, edit, nodes, status } = start('statefulSets', { updateStrategy: { type: 'OnDelete' } });
    edit({ template: webTemplate('v2') });
    const { updateRevision: currentRevision } = status() as { readonly updateRevision?: string };
    expect(status()).not.toMatchObject({ currentRevision });
    cluster.delete('pods', 'default/web-0');
    nodes.pass(5);
    expect(status()).toMatchObject({ updatedReplicas: 1, readyReplicas: 1, currentReplicas: 1, currentRevision });
  });

  test('a terminating pod is ready and available, but neither current nor updated', () => {
    const { cluster, nodes, status } = start('statefulSets', { replicas: 2 });
    cluster.delete('pods', 'default/web-0');
    nodes.loops.settle();
    expect(status()).toMatchObject({ readyReplicas: 2, availableReplicas: 2, currentReplicas: 1, updatedReplicas: 1 });
  });
});

describe('DaemonSet', () => {
  test('an update deletes the old pod of a node with a NoSchedule taint', () => {
    const { cluster, edit, nodes } = start('daemonSets', {});
    cluster.edit('nodes', 'a1', () => ({ spec: { taints: [{ key: 'k', effect: 'NoSchedule' }] } }));
    nodes.pass(5);
    expect(nodes.pods).toHaveLength(2);
    edit({ template: webTemplate('v2') });
    expect(nodes.pods.map((each) => `${each.spec.nodeName} ${imageOf(each)}`)).toEqual(['b1 v2']);
  });

  test('a node is not updated while its new pod starts beside the old one', () => {
    const { cluster, nodes, status } = start('daemonSets', { updateStrategy: { rollingUpdate: { maxSurge: 1 } } });
    cluster.edit('daemonsets.apps', key, ({ spec }) => ({ spec: { ...spec, template: webTemplate('v2') } }));
    nodes.loops.settle();
    expect(nodes.pods).toHaveLength(3);
    expect(status()).not.toHaveProperty('updatedNumberScheduled');
  });

  test('a failed pod causes the event FailedDaemonPod', () => {
    const { cluster, nodes, reasons } = start('daemonSets', {});
    cluster.editStatus('pods', `default/${nodes.pods[0]?.metadata.name}`, { phase: 'Failed' });
    nodes.pass(1);
    expect(reasons()).toContain('FailedDaemonPod');
  });
});

test('a Job has one event when it is suspended, and one when it is resumed', () => {
  const { edit, reasons } = start('jobs', { suspend: true });
  edit({ suspend: false });
  expect(reasons().filter((reason) => !reason.startsWith('Successful'))).toEqual(['Suspended', 'Resumed']);
});

describe('Endpoints', () => {
  test('leave out a pod that lacks the named target port', () => {
    const { cluster, nodes } = start('replicaSets', {});
    nodes.create('services', { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 'http' }] });
    expect(cluster.at('endpoints', key)).not.toHaveProperty('subsets');
  });

  test('are mirrored after the selector of their Service was removed', () => {
    const { cluster, nodes } = start('replicaSets', {});
    const addresses = () =>
      cluster
        .of(resources.endpointSlices)
        .list()
        .flatMap(({ endpoints = [] }) => endpoints.flatMap((each) => each.addresses));
    nodes.create('services', { selector: { app: 'web' }, ports: [{ port: 80 }] });
    cluster.edit('services', key, () => ({ spec: { ports: [{ port: 80 }] } }));
    nodes.pass(1);
    expect(addresses()).toEqual(['10.244.0.1']);
    cluster.edit('endpoints', key, () => ({ subsets: [{ addresses: [{ ip: '192.0.2.1' }], ports: [{ port: 80 }] }] }));
    nodes.pass(1);
    expect(addresses()).toEqual(['192.0.2.1']);
  });
});

test.each([
  { labels: { app: 'web' }, reason: 'UnmanagedPods' },
  { labels: {}, reason: 'NoPods' },
])('a budget with maxUnavailable and a bare pod labelled $labels allows nothing: $reason', ({ labels, reason }) => {
  const cluster = new FakeCluster();
  cluster.create('pods', pod('bare', { metadata: { labels } }));
  makeReady(cluster, 'bare');
  const { resource } = resources.podDisruptionBudgets;
  cluster.create(resource, { metadata, spec: { selector: webSelector, maxUnavailable: 1 } });
  runTwice(cluster, disruptionBudgetController, key);
  expect(cluster.at(resource, key).status).toMatchObject({ expectedPods: 0, disruptionsAllowed: 0 });
  expect(cluster.events).toMatchObject([{ reason }]);
});

test('an object whose missing owner has a version that is not served stays', () => {
  const nodes = new SimulatedNodes(['a1']);
  for (const version of ['v1', 'v1beta1']) {
    const ownerReferences = [{ apiVersion: `apps/${version}`, kind: 'Deployment', name: 'gone', uid: 'gone' }];
    nodes.cluster.create('configmaps', { metadata: { name: version, namespace: 'default', ownerReferences } });
  }
  nodes.pass(1);
  expect(namesOf(nodes.cluster.all('configmaps'))).toEqual(['v1beta1']);
});

test('the token Secret of an account that does not follow within seconds is deleted', () => {
  const cluster = new FakeCluster();
  const annotations = { 'kubernetes.io/service-account.name': 'none' };
  cluster.create('secrets', { metadata: { ...metadata, annotations }, type: 'kubernetes.io/service-account-token' });
  const controller = accountSecretsController(settings);
  const { requeueAfterMs = 0, writes } = runTwice(cluster, controller, key);
  expect(writes).toEqual([]);
  cluster.advance(requeueAfterMs);
  runTwice(cluster, controller, key);
  expect(cluster.all('secrets')).toEqual([]);
});

test('a Deployment counts its terminating pods until they have finished', () => {
  const { cluster, nodes, status } = start('deployments', { replicas: 2 });
  const podKey = `default/${namesOf(cluster.all('pods'))[0]}`;
  cluster.delete('pods', podKey);
  nodes.loops.settle();
  expect(status()).toMatchObject({ replicas: 2, terminatingReplicas: 1 });
  cluster.editStatus('pods', podKey, { phase: 'Failed' });
  nodes.loops.settle();
  expect(status()).toMatchObject({ terminatingReplicas: 0 });
});

test('a bound claim is Unused from the moment at which its last pod finishes or is deleted', () => {
  const cluster = new FakeCluster();
  const loops = new Loops(cluster, [unusedClaimController]);
  const unused = () => {
    loops.settle();
    cluster.advance(60_000);
    return condition(cluster.at('persistentvolumeclaims', key), 'Unused');
  };
  const spec = { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'web' } }] };
  cluster.create('persistentvolumeclaims', claim('web'));
  expect(unused()).toBeUndefined();
  cluster.editStatus('persistentvolumeclaims', key, { phase: 'Bound' });
  const first = unused();
  expect(first).toMatchObject({ status: 'True', reason: 'NoPodsUsingPVC' });
  expect(runTwice(cluster, unusedClaimController, key).writes).toEqual([]);
  for (const name of ['a', 'b']) cluster.create('pods', pod(name, { spec }));
  cluster.editStatus('pods', 'default/a', { phase: 'Succeeded' });
  expect(unused()).toMatchObject({ status: 'False', reason: 'PodUsingPVC' });
  cluster.editStatus('pods', 'default/b', { phase: 'Failed' });
  expect(unused()?.status).toBe('True');
  expect(unused()).not.toEqual(first);
  cluster.create('pods', pod('c', { spec }));
  expect(unused()?.status).toBe('False');
  cluster.delete('pods', 'default/c');
  expect(unused()?.status).toBe('True');
});
