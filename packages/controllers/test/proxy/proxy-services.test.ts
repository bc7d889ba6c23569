import type { ProxyFrontend } from '@berth/api';
import type { ProxyStatus } from '@berth/api/ingress';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { loadBalancerController } from '../../src/load-balancer/load-balancer-controller.ts';
import { proxyAddresses } from '../../src/proxy/proxy-addresses.ts';
import { proxyEndpointsController } from '../../src/proxy/proxy-endpoints-controller.ts';
import { proxyServiceController } from '../../src/proxy/proxy-service-controller.ts';
import { proxyServices } from '../../src/proxy/proxy-services.ts';

const frontend = (port: number, gateway?: string): ProxyFrontend => ({
  kind: 'frontend',
  port,
  protocol: 'http',
  ...(gateway === undefined ? {} : { gateway }),
});

function clusterWith(statuses: readonly ProxyStatus[]) {
  const cluster = new FakeCluster();
  cluster.create('namespaces', { metadata: { name: 'kube-system' } });
  for (const [index, status] of statuses.entries()) {
    const metadata = { name: `n${index}`, annotations: { 'berth.dev/ingress-proxy': JSON.stringify(status) } };
    cluster.create('nodes', { metadata, spec: { podCIDR: `10.244.${index}.0/24` } });
    const addresses = [{ type: 'InternalIP', address: `192.0.2.${index + 1}` }];
    cluster.editStatus('nodes', metadata.name, { addresses, conditions: [{ type: 'Ready', status: 'True' }] });
  }
  const serve = (...frontends: readonly ProxyFrontend[]): void => {
    const routeTable = () => Object.fromEntries(frontends.entries());
    const controllers = [
      proxyServiceController({ routeTable, routeInputs: [] }),
      proxyEndpointsController,
      loadBalancerController,
    ];
    for (const controller of controllers) cluster.apply(controller.reconcile(cluster, '*load-balancers', cluster.now));
    for (const controller of controllers)
      expect(controller.reconcile(cluster, '*load-balancers', cluster.now).writes).toEqual([]);
    cluster.advance(1000);
  };
  const targets = (gateway?: string) =>
    proxyServices(cluster)
      .get(gateway)
      ?.spec.ports?.map(({ targetPort }) => targetPort);
  return { cluster, serve, targets };
}

const ready = (...ports: number[]): ProxyStatus => ({ state: 'ready', ports, challenges: [] });

test('each frontend keeps its own port in the proxy, and its Service goes with it', () => {
  const { cluster, serve, targets } = clusterWith([ready()]);
  serve(frontend(443));
  serve(frontend(80), frontend(443), frontend(80, 'a/g'));
  expect([targets(), targets('a/g')]).toEqual([[10_001, 10_000], [10_002]]);
  serve(frontend(80, 'a/g'));
  expect([targets(), targets('a/g')]).toEqual([undefined, [10_002]]);
  serve();
  expect([...cluster.all('services'), ...cluster.all('endpointslices.discovery.k8s.io')]).toEqual([]);
});

test('only the nodes whose proxy listens are addresses, and a failed proxy is named', () => {
  const { cluster, serve } = clusterWith([ready(10_000), ready(), { state: 'failed', message: 'haproxy is missing' }]);
  serve(frontend(80));
  expect(proxyAddresses(cluster, undefined)).toEqual({
    addresses: ['192.0.2.1'],
    problem: 'On node n2, haproxy is missing',
  });
  expect(cluster.all('endpointslices.discovery.k8s.io')).toMatchObject([
    { endpoints: [{ addresses: ['10.244.0.254'] }] },
  ]);
});

test('a Gateway whose port another Service has gets its cluster IP', () => {
  const { cluster, serve } = clusterWith([ready(10_000, 10_001)]);
  serve(frontend(80));
  serve(frontend(80), frontend(80, 'a/g'));
  const name = proxyServices(cluster).get('a/g')?.metadata.name;
  cluster.edit('services', `kube-system/${name}`, ({ spec }) => ({ spec: { ...spec, clusterIP: '10.96.0.9' } }));
  expect(proxyAddresses(cluster, undefined)).toEqual({ addresses: ['192.0.2.1'] });
  expect(proxyAddresses(cluster, 'a/g')).toEqual({
    addresses: ['10.96.0.9'],
    lostPorts: [80],
    problem: expect.stringContaining('Port 80 '),
  });
});

test('a rejected Service is reported on its Gateway, and the other Gateways get theirs', () => {
  const { cluster, targets } = clusterWith([ready()]);
  cluster.create('gateways.gateway.networking.k8s.io', { metadata: { namespace: 'b', name: 'g' } });
  const table = { b: frontend(81, 'b/g'), a: frontend(82, 'a/g') };
  const controller = proxyServiceController({ routeTable: () => table, routeInputs: [] });
  for (const write of controller.reconcile(cluster, '', cluster.now).writes.slice(0, 1))
    cluster.apply(
      controller.rejected?.(cluster, '', cluster.now, { write, reason: 'Forbidden', message: 'denied' }) ?? {
        writes: [],
      },
    );
  expect([targets('b/g'), targets('a/g')]).toEqual([undefined, [10_001]]);
  expect(cluster.events).toMatchObject([{ about: { metadata: { namespace: 'b' } }, message: 'denied' }]);
});
