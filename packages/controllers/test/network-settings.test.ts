import type { ConfigMap, Stored } from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { Loops, runTwice } from '../../../test/support/controllers/loops.ts';
import { networkSettingsController } from '../src/network-settings.ts';

const key = 'kube-system/berth-network';

function settledSettings(cluster: FakeCluster): ConfigMap['data'] {
  cluster.create('namespaces', { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'kube-system' } });
  new Loops(cluster, [networkSettingsController]).settle();
  runTwice(cluster, networkSettingsController, key);
  return cluster.get<Stored<ConfigMap>>('configmaps', key)?.data;
}

test('a new cluster has the overlay, policies and ingress on, even if a node has just joined', () => {
  const cluster = new FakeCluster();
  cluster.create('nodes', { apiVersion: 'v1', kind: 'Node', metadata: { name: 'n1' }, spec: {} });
  expect(settledSettings(cluster)).toEqual({
    overlay: 'on',
    policies: 'enforce',
    ingress: 'on',
    publicAddresses: 'on',
    podClients: 'none',
  });
});

test('a cluster that already runs pods keeps its traffic as it is', () => {
  const cluster = new FakeCluster();
  const metadata = { name: 'web', namespace: 'default' };
  cluster.create('pods', {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata,
    spec: { containers: [] },
    status: { podIP: '10.244.0.2' },
  });
  expect(settledSettings(cluster)).toEqual({ overlay: 'off', policies: 'audit', ingress: 'explicit' });
});
