import { resources } from '@berth/api';
import type { StoredObject } from '@berth/registry';
import { expect, test } from 'vitest';
import { admin, LoopCluster, node, webDeployment } from './loop-cluster.ts';

function images(cluster: LoopCluster): Readonly<Record<string, number>> {
  const counts: Record<string, number> = {};
  for (const { spec } of cluster.pods) {
    const image = spec.containers[0]?.image ?? '';
    counts[image] = (counts[image] ?? 0) + 1;
  }
  return counts;
}

function revisions(cluster: LoopCluster): readonly (string | undefined)[] {
  return cluster.replicaSets.map(({ metadata }) => metadata.annotations?.['deployment.kubernetes.io/revision']).sort();
}

test('the lifecycle of a Deployment: create, scale, update, roll back, delete', async () => {
  await using cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  await cluster.create('nodes', undefined, node('n1'));
  cluster.sessions.set('n1', true);

  await cluster.create('deployments.apps', 'default', webDeployment(6));
  await cluster.settle();
  expect(cluster.pods).toHaveLength(6);
  expect(cluster.deployment?.status).toMatchObject({
    observedGeneration: 1,
    updatedReplicas: 6,
    unavailableReplicas: 6,
  });
  await cluster.completeRollout();
  expect(cluster.deployment?.status).toMatchObject({ replicas: 6, readyReplicas: 6, availableReplicas: 6 });
  expect(cluster.deployment?.status?.conditions).toMatchObject([
    { type: 'Progressing', status: 'True', reason: 'NewReplicaSetAvailable' },
    { type: 'Available', status: 'True' },
  ]);

  await cluster.changeDeployment((spec) => ({ ...spec, replicas: 12 }));
  await cluster.completeRollout();
  expect(cluster.readyPods).toHaveLength(12);

  await cluster.setImage('web:2');
  await cluster.settle();
  expect(images(cluster)).toEqual({ 'web:1': 9, 'web:2': 6 });
  await cluster.completeRollout();
  expect(images(cluster)).toEqual({ 'web:2': 12 });
  expect(revisions(cluster)).toEqual(['1', '2']);

  await cluster.setImage('web:1');
  await cluster.completeRollout();
  expect(images(cluster)).toEqual({ 'web:1': 12 });
  expect(revisions(cluster)).toEqual(['2', '3']);
  expect(cluster.replicaSets).toHaveLength(2);

  const ref = { resource: 'deployments.apps', namespace: 'default', name: 'web' };
  await cluster.registry.delete(ref, { propagation: 'Background' }, admin);
  await cluster.completeRollout();
  expect(cluster.replicaSets).toEqual([]);
  expect(cluster.cache.of('pods').list()).toEqual([]);
});

test('foreground deletion keeps the Deployment until its last pod has terminated', async () => {
  await using cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  await cluster.create('nodes', undefined, node('n1'));
  cluster.sessions.set('n1', true);
  await cluster.create('deployments.apps', 'default', webDeployment(2));
  await cluster.completeRollout();
  const ref = { resource: 'deployments.apps', namespace: 'default', name: 'web' };
  await cluster.registry.delete(ref, { propagation: 'Foreground' }, admin);
  await cluster.settle();
  expect(cluster.pods).toEqual([]);
  expect(cluster.deployment?.metadata.deletionTimestamp).toBeDefined();
  await cluster.completeRollout();
  expect(cluster.deployment).toBeUndefined();
  expect(cluster.replicaSets).toEqual([]);
});

test('an empty cluster has its namespaces, accounts, certificates and the service kubernetes', async () => {
  await using cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  const { cache } = cluster;
  for (const name of ['default', 'kube-node-lease', 'kube-public', 'kube-system']) {
    expect(cache.of('namespaces').get(name)).toBeDefined();
    expect(cache.of('serviceaccounts').get(`${name}/default`)).toBeDefined();
    expect(cache.of('configmaps').get(`${name}/kube-root-ca.crt`)).toBeDefined();
  }
  expect(cache.of('services').get('default/kubernetes')).toMatchObject({ spec: { clusterIP: '10.96.0.1' } });
  expect(cache.of('endpoints').get('default/kubernetes')).toMatchObject({
    subsets: [{ addresses: [{ ip: '192.0.2.10' }] }],
  });
  expect(cache.of('endpointslices.discovery.k8s.io').get('default/kubernetes')).toBeDefined();
});

test('the endpoints of a Service track its pods', async () => {
  await using cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  await cluster.create('nodes', undefined, node('n1'));
  cluster.sessions.set('n1', true);
  await cluster.create('services', 'default', {
    metadata: { name: 'web' },
    spec: { selector: { app: 'web' }, ports: [{ port: 80, targetPort: 8080 }] },
  });
  await cluster.create('deployments.apps', 'default', webDeployment(3));
  await cluster.completeRollout();
  const slices = (): readonly StoredObject[] =>
    cluster.cache
      .of('endpointslices.discovery.k8s.io')
      .list('default')
      .filter(({ metadata }) => metadata.labels?.['kubernetes.io/service-name'] === 'web');
  expect(slices()).toMatchObject([{ ports: [{ port: 8080 }] }]);
  expect(slices()[0]?.['endpoints']).toHaveLength(3);
  expect(cluster.cache.of('endpoints').get('default/web')).toMatchObject({ subsets: [{ ports: [{ port: 8080 }] }] });
});

test('a new leader changes nothing in a converged cluster', async () => {
  await using cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  await cluster.create('nodes', undefined, node('n1'));
  cluster.sessions.set('n1', true);
  for (const [name, spec] of [
    ['web', {}],
    ['headless', { clusterIP: 'None', publishNotReadyAddresses: true }],
    ['named', { ports: [{ name: 'a', port: 80, targetPort: 'nobody-has-it' }] }],
    ['empty', { selector: { app: 'nobody' } }],
  ] as const)
    await cluster.create('services', 'default', {
      metadata: { name },
      spec: { selector: { app: 'web' }, ports: [{ port: 80 }], ...spec },
    });
  await cluster.create('endpoints', 'default', {
    metadata: { name: 'by-hand' },
    subsets: [{ addresses: [{ ip: '192.0.2.1' }], ports: [{ port: 80 }] }],
  });
  await cluster.create('services', 'default', { metadata: { name: 'by-hand' }, spec: { ports: [{ port: 80 }] } });
  await cluster.create(
    'deployments.apps',
    'default',
    webDeployment(3, { minReadySeconds: 5, strategy: { type: 'Recreate' } }),
  );
  await cluster.completeRollout();
  await cluster.setImage('web:2');
  await cluster.completeRollout();
  await cluster.world.advance(10_000);

  const before = cluster.memory.status().revision;
  await cluster.stop();
  cluster.start();
  await cluster.world.advance(60_000);
  expect(cluster.memory.status().revision).toBe(before);
});

test('a namespace with everything in it is deleted and leaves nothing', async () => {
  await using cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  await cluster.create('namespaces', undefined, { metadata: { name: 'team' } });
  await cluster.create('deployments.apps', 'team', webDeployment(3));
  await cluster.create('services', 'team', {
    metadata: { name: 'web' },
    spec: { selector: { app: 'web' }, ports: [{ port: 80 }] },
  });
  await cluster.settle();
  expect(cluster.cache.of('pods').list('team')).toHaveLength(3);
  await cluster.registry.delete({ resource: 'namespaces', name: 'team' }, {}, admin);
  await cluster.settle();
  expect(cluster.cache.of('namespaces').get('team')).toBeUndefined();
  for (const resource of cluster.cache.counts().keys()) expect(cluster.cache.of(resource).list('team')).toEqual([]);
});

test('objects of a kind that is added later are deleted with their owner and with their namespace', async () => {
  await using cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  const { kinds } = cluster.registry.typed;
  const note = { ...resources.configMaps, group: 'example.com', apiVersion: 'example.com/v1', kind: 'Note' };
  using _served = kinds.add({ ...note, plural: 'notes', resource: 'notes.example.com' });
  await cluster.create('namespaces', undefined, { metadata: { name: 'team' } });
  const owner = await cluster.create('configmaps', 'team', { metadata: { name: 'owner' } });
  const { name, uid } = owner.metadata;
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name, uid }];
  await cluster.create('notes.example.com', 'team', { metadata: { name: 'owned', ownerReferences } });
  await cluster.create('notes.example.com', 'team', { metadata: { name: 'free' } });
  await cluster.registry.delete({ resource: 'configmaps', namespace: 'team', name }, {}, admin);
  await cluster.settle();
  const left = () => cluster.cache.of('notes.example.com').list('team');
  expect(left().map(({ metadata }) => metadata.name)).toEqual(['free']);
  await cluster.registry.delete({ resource: 'namespaces', name: 'team' }, {}, admin);
  await cluster.settle();
  expect(left()).toEqual([]);
  expect(cluster.cache.of('namespaces').get('team')).toBeUndefined();
});
