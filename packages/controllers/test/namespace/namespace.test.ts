import { type ConfigMap, kinds, type Stored } from '@berth/api';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { condition, namesOf, namespace, pod, settings } from '../../../../test/support/controllers/fixtures.ts';
import { Loops, runTwice } from '../../../../test/support/controllers/loops.ts';
import { extensionAuthenticationController } from '../../src/namespace/extension-authentication.ts';
import { namespaceController } from '../../src/namespace/namespace-controller.ts';
import { rootCaController, serviceAccountController } from '../../src/namespace/namespace-defaults.ts';
import { systemNamespacesController } from '../../src/namespace/system-namespaces.ts';

const controller = namespaceController;
const rootCa = rootCaController(settings);
const extension = extensionAuthenticationController(settings);
let cluster: FakeCluster;
let loops: Loops;

beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [controller, serviceAccountController, rootCa, extension, systemNamespacesController]);
  cluster.create('namespaces', namespace('team'));
  loops.settle();
});

function configMap(name: string, metadata: object = {}): void {
  cluster.create('configmaps', {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name, namespace: 'team', ...metadata },
  });
}

function runningPod(name: string): void {
  cluster.create('pods', pod(name, { metadata: { namespace: 'team' }, spec: { nodeName: 'n1' } }));
}

test('kube-system has the authentication ConfigMap for extension API servers, and a Role to read it', () => {
  const name = 'kube-system/extension-apiserver-authentication';
  const { data } = cluster.get<Stored<ConfigMap>>('configmaps', name) ?? {};
  expect(data).toMatchObject({
    'requestheader-client-ca-file': settings.rootCaPem,
    'requestheader-allowed-names': '["system:front-proxy"]',
    'requestheader-username-headers': '["X-Remote-User"]',
  });
  expect(cluster.get('roles.rbac.authorization.k8s.io', `${name}-reader`)).toMatchObject({
    rules: [{ resources: ['configmaps'], resourceNames: ['extension-apiserver-authentication'] }],
  });
  cluster.edit('configmaps', name, () => ({ data: { 'client-ca-file': 'forged', more: 'x' } }));
  loops.settle();
  expect(cluster.get<Stored<ConfigMap>>('configmaps', name)?.data).toEqual({ ...data, more: 'x' });
  expect(runTwice(cluster, extension, 'kube-system').writes).toEqual([]);
});

test('the namespaces that every client expects are there from the start', () => {
  expect(namesOf(cluster.all('namespaces'))).toEqual([
    'default',
    'kube-node-lease',
    'kube-public',
    'kube-system',
    'team',
  ]);
});

test('each namespace has a service account and the root certificate', () => {
  expect(cluster.at('serviceaccounts', 'team/default')).toBeDefined();
  expect(cluster.get<Stored<ConfigMap>>('configmaps', 'team/kube-root-ca.crt')?.data).toEqual({
    'ca.crt': settings.rootCaPem,
  });
});

test('both are recreated when deleted, and the certificate is restored when changed', () => {
  cluster.delete('serviceaccounts', 'team/default');
  cluster.delete('configmaps', 'team/kube-root-ca.crt');
  loops.settle();
  expect(cluster.at('serviceaccounts', 'team/default')).toBeDefined();
  cluster.edit('configmaps', 'team/kube-root-ca.crt', () => ({ data: { 'ca.crt': 'forged', more: 'x' } }));
  loops.settle();
  expect(cluster.get<Stored<ConfigMap>>('configmaps', 'team/kube-root-ca.crt')?.data).toEqual({
    'ca.crt': settings.rootCaPem,
  });
  expect(runTwice(cluster, rootCa, 'team').writes).toEqual([]);
});

test('deleting a namespace leaves nothing of it', () => {
  configMap('one');
  cluster.create('events', { apiVersion: 'v1', kind: 'Event', metadata: { name: 'happened', namespace: 'team' } });
  cluster.delete('namespaces', 'team');
  loops.settle();
  expect(cluster.get('namespaces', 'team')).toBeUndefined();
  for (const { resource } of kinds) {
    expect(cluster.all(resource).filter(({ metadata }) => metadata.namespace === 'team')).toEqual([]);
  }
});

test('pods are deleted first, and nothing else is deleted while one remains', () => {
  configMap('needed-by-the-pod');
  runningPod('web');
  cluster.delete('namespaces', 'team');
  loops.settle();
  expect(cluster.at('pods', 'team/web').metadata.deletionTimestamp).toBeDefined();
  expect(cluster.at('configmaps', 'team/needed-by-the-pod').metadata.deletionTimestamp).toBeUndefined();
  const waiting = cluster.at('namespaces', 'team');
  expect(waiting.status?.phase).toBe('Terminating');
  expect(condition(waiting, 'NamespaceContentRemaining')).toMatchObject({
    status: 'True',
    reason: 'SomeResourcesRemain',
    message: expect.stringContaining('pods has 1 resource instances'),
  });
  expect(waiting.status?.conditions).toHaveLength(5);
  for (const what of ['DeletionDiscovery', 'DeletionGroupVersionParsing', 'DeletionContent'])
    expect(condition(waiting, `Namespace${what}Failure`)).toMatchObject({ status: 'False' });

  cluster.finishDeletion('team/web');
  loops.settle();
  expect(cluster.get('namespaces', 'team')).toBeUndefined();
});

test('an object with a finalizer blocks its namespace, and the conditions report it', () => {
  configMap('held', { finalizers: ['example.com/hold'] });
  cluster.delete('namespaces', 'team');
  loops.settle();
  expect(condition(cluster.at('namespaces', 'team'), 'NamespaceFinalizersRemaining')).toMatchObject({
    status: 'True',
    reason: 'SomeFinalizersRemain',
    message: 'Some content in the namespace has finalizers remaining: example.com/hold in 1 resource instances',
  });
  expect(runTwice(cluster, controller, 'team').writes).toEqual([]);
  cluster.edit('configmaps', 'team/held', ({ metadata: { finalizers: _gone, ...metadata } }) => ({ metadata }));
  loops.settle();
  expect(cluster.get('namespaces', 'team')).toBeUndefined();
});

test('nothing is recreated in a terminating namespace', () => {
  runningPod('web');
  cluster.delete('namespaces', 'team');
  loops.settle();
  cluster.delete('serviceaccounts', 'team/default');
  loops.settle();
  expect(cluster.get('serviceaccounts', 'team/default')).toBeUndefined();
});

test('other finalizers of the namespace itself are kept', () => {
  cluster.edit('namespaces', 'team', () => ({ spec: { finalizers: ['kubernetes', 'example.com/last'] } }));
  cluster.delete('namespaces', 'team');
  loops.settle();
  expect(cluster.at('namespaces', 'team').spec.finalizers).toEqual(['example.com/last']);
  expect(runTwice(cluster, controller, 'team').writes).toEqual([]);
});

test('a large namespace is emptied in bounded steps', () => {
  for (let at = 0; at < 1_200; at += 1) configMap(`c${at}`);
  cluster.delete('namespaces', 'team');
  const plan = controller.reconcile(cluster, 'team', cluster.now);
  expect(plan.writes.filter(({ kind }) => kind === 'delete')).toHaveLength(500);
  loops.settle();
  expect(cluster.get('namespaces', 'team')).toBeUndefined();
});
