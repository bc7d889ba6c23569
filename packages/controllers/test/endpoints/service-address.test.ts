import type { IPAddress, ServiceCIDR, Stored } from '@berth/api';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { Loops, runTwice } from '../../../../test/support/controllers/loops.ts';
import { serviceAddressController } from '../../src/endpoints/service-address-controller.ts';

const ranges = 'servicecidrs.networking.k8s.io';
const addresses = 'ipaddresses.networking.k8s.io';
const controller = serviceAddressController({ serviceCidr: '10.96.0.0/16' });
let cluster: FakeCluster;
let loops: Loops;

beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [controller]);
  cluster.create('services', {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 'web', namespace: 'default' },
    spec: { clusterIP: '10.96.0.7', clusterIPs: ['10.96.0.7'] },
  });
  loops.settle();
});

test('the range of the cluster is the ServiceCIDR "kubernetes", and ready', () => {
  const range = cluster.get<Stored<ServiceCIDR>>(ranges, 'kubernetes');
  expect(range?.spec?.cidrs).toEqual(['10.96.0.0/16']);
  expect(range?.status?.conditions).toMatchObject([{ type: 'Ready', status: 'True' }]);
  runTwice(cluster, controller, 'range');
});

test('the address of a Service is an IPAddress that names it, is recreated when deleted, and is deleted with the Service', () => {
  const own = (): Stored<IPAddress> | undefined => cluster.get<Stored<IPAddress>>(addresses, '10.96.0.7');
  expect(own()?.spec.parentRef).toEqual({ resource: 'services', namespace: 'default', name: 'web' });
  cluster.delete(addresses, '10.96.0.7');
  loops.settle();
  expect(own()).toBeDefined();
  cluster.delete('services', 'default/web');
  loops.settle();
  expect(own()).toBeUndefined();
});
