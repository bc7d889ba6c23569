import type { Service, Stored } from '@berth/api';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops, runTwice } from '../../../../test/support/controllers/loops.ts';
import { dnsServiceController } from '../../src/endpoints/dns-service-controller.ts';

const controller = dnsServiceController({ serviceCidr: '10.96.0.0/16' });
const key = 'kube-system/kube-dns';
let cluster: FakeCluster;

beforeEach(() => {
  cluster = new FakeCluster();
  cluster.create('namespaces', { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'kube-system' } });
});

function settledSpec(): Service['spec'] | undefined {
  new Loops(cluster, [controller]).settle();
  runTwice(cluster, controller, key);
  return cluster.get<Stored<Service>>('services', key)?.spec;
}

function createService(name: string, spec: Service['spec']): void {
  cluster.create('services', { apiVersion: 'v1', kind: 'Service', metadata: { name, namespace: 'kube-system' }, spec });
}

test('kube-dns has the tenth address of the service range, and port 53 for UDP and TCP', () => {
  const ports = [
    { port: 53, protocol: 'UDP' },
    { port: 53, protocol: 'TCP' },
  ];
  expect(settledSpec()).toMatchObject({ clusterIP: '10.96.0.10', ports });
});

test('it asks for no particular address when another Service has that one', () => {
  createService('other', { clusterIP: '10.96.0.10' });
  const spec = settledSpec();
  expect(spec?.ports).toHaveLength(2);
  expect(spec?.clusterIP).not.toBe('10.96.0.10');
});

test('a kube-dns Service of the administrator is left as it is', () => {
  createService('kube-dns', { clusterIP: '10.96.0.53', selector: { app: 'coredns' } });
  expect(settledSpec()).toMatchObject({ clusterIP: '10.96.0.53', selector: { app: 'coredns' } });
});
