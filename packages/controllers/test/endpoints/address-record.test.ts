import { type EndpointSlice, formatTime, type Stored } from '@berth/api';
import { addressRecordAnnotation, addressRecordOf } from '@berth/api/stack';
import { beforeEach, expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { node, pod, readyStatus, replicaSet } from '../../../../test/support/controllers/fixtures.ts';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { endpointSliceController } from '../../src/endpoints/endpoint-slice-controller.ts';

const labels = { 'berth.dev/stack': 'shop', 'berth.dev/service': 'web' };
const [a, b, c] = ['10.244.1.2', '10.244.1.3', '10.244.2.2'];
let cluster: FakeCluster;
let loops: Loops;

const version = (number: string) => ({ annotations: { 'berth.dev/version': number } });

function addNode(name: string, block: number, number = '0.4.0'): void {
  cluster.create('nodes', node(name, { metadata: version(number), spec: { podCIDR: `10.244.${block}.0/24` } }));
}

function addService(name: string, spec: object): void {
  const metadata = { name, namespace: 'default', labels };
  cluster.create('services', { apiVersion: 'v1', kind: 'Service', metadata, spec: { selector: labels, ...spec } });
}

function addPod(name: string, ip: string, given: { metadata?: object; spec?: object; status?: object } = {}): void {
  const spec = { nodeName: `n${ip.split('.')[2]}`, ...given.spec };
  const { metadata } = cluster.create('pods', pod(name, { metadata: { labels, ...given.metadata }, spec }));
  const status = { ...readyStatus(formatTime(cluster.now.wallMs), ip), ...given.status };
  cluster.editStatus('pods', `${metadata.namespace}/${name}`, status);
}

function removePod(name: string): void {
  cluster.delete('pods', `default/${name}`, { gracePeriodSeconds: 0 });
}

function slicesOf(name: string): readonly Stored<EndpointSlice>[] {
  loops.settle();
  expect(loops.resyncWrites()).toEqual([]);
  return cluster
    .list<Stored<EndpointSlice>>('endpointslices.discovery.k8s.io')
    .filter(({ metadata }) => metadata.labels?.['kubernetes.io/service-name'] === name);
}

const recorded = (name = 'web') => addressRecordOf(slicesOf(name)).addresses;

beforeEach(() => {
  cluster = new FakeCluster();
  loops = new Loops(cluster, [endpointSliceController]);
  for (const block of [1, 2]) addNode(`n${block}`, block);
  for (const name of ['web', 'alias']) addService(name, { clusterIP: 'None', publishNotReadyAddresses: true });
});

test('an address stays with its service, on the Service of its name, and the last one used comes last', () => {
  for (const [at, ip] of [b, a, c, b].entries()) {
    addPod(`web-${at}`, ip);
    loops.settle();
    removePod(`web-${at}`);
    loops.settle();
  }
  expect([recorded(), recorded('alias')]).toEqual([[a, c, b], []]);
});

test('an address leaves the record when another pod has it, also on a node that has taken over the range', () => {
  for (const ip of [a, b, c]) addPod(ip, ip);
  loops.settle();
  for (const ip of [a, b, c]) removePod(ip);
  cluster.delete('nodes', 'n2');
  addPod('finished', b, { metadata: { labels: {} }, status: { phase: 'Succeeded' } });
  expect(recorded()).toEqual([a, b, c]);
  addPod('stranger', a, { metadata: { namespace: 'other' } });
  addNode('successor', 2, '0.3.0');
  addPod('newcomer', c, { metadata: { labels: {} }, spec: { nodeName: 'successor' } });
  expect(recorded()).toEqual([b]);
});

test("only addresses from the range of a pod's node are recorded", () => {
  addPod('on-host', a, { spec: { hostNetwork: true } });
  addPod('elsewhere', c, { spec: { nodeName: 'n1' } });
  expect(recorded()).toEqual([]);
});

test('a service keeps the last 256 former addresses, whichever of its slices are deleted', () => {
  const addresses = [1, 2].flatMap((block) => Array.from({ length: 130 }, (_, at) => `10.244.${block}.${at + 2}`));
  for (const ip of addresses) addPod(ip, ip);
  expect([slicesOf('web').length, recorded().length]).toEqual([3, 260]);
  for (const part of [addresses.slice(0, 4), addresses.slice(4)]) {
    for (const ip of part) removePod(ip);
    loops.settle();
  }
  expect(new Set(recorded())).toEqual(new Set(addresses.slice(4)));
});

test('a record on a slice of another controller does not count', () => {
  const annotations = { [addressRecordAnnotation]: JSON.stringify({ addresses: [a] }) };
  const managedBy = (name: string) => ({ 'endpointslice.kubernetes.io/managed-by': `${name}-controller.k8s.io` });
  const recordOf = (name: string) =>
    addressRecordOf([{ metadata: { annotations, labels: managedBy(name) } }]).addresses;
  expect([recordOf('endpointslice'), recordOf('endpointslicemirroring')]).toEqual([[a], []]);
});

test('a replica without a health check is starting until it is available', () => {
  const { uid } = cluster.create('replicasets.apps', replicaSet('web', 2, { minReadySeconds: 5 })).metadata;
  const metadata = {
    ownerReferences: [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name: 'web', uid, controller: true }],
  };
  addPod('unchecked', a, { metadata });
  addPod('checked', b, { metadata, spec: { containers: [{ name: 'web', readinessProbe: {} }] } });
  expect(addressRecordOf(slicesOf('web')).starting).toEqual([a]);
  cluster.advance(5000);
  loops.wakeDue();
  expect(addressRecordOf(slicesOf('web')).starting).toEqual([]);
});

test('a published port uses the running replicas while none is ready, and a host name only those that were healthy', () => {
  const ports = [{ name: 'tcp-80', port: 80, targetPort: 80, protocol: 'TCP' }];
  const types = { 'web-published': 'LoadBalancer', 'web-anywhere': 'NodePort', 'web-ingress': 'ClusterIP' };
  for (const [name, type] of Object.entries(types)) addService(name, { type, ports });
  const used = () =>
    Object.keys(types).map((name) =>
      slicesOf(name).flatMap(({ endpoints = [] }) =>
        endpoints.flatMap(({ conditions, targetRef }) => (conditions?.ready ? targetRef?.name : [])),
      ),
    );
  const metadata = { annotations: { 'docker.berth.dev/behavior': 'true' } };
  const unready = (state: object) => ({ conditions: [], containerStatuses: [{ name: 'web', state }] });
  addPod('unhealthy', a, { metadata, status: unready({ running: {} }) });
  addPod('crashed', b, { metadata, status: unready({ waiting: {} }) });
  addPod('unmarked', c, { status: unready({ running: {} }) });
  addPod('leaving', '10.244.1.8', { metadata, status: unready({ running: {} }) });
  cluster.delete('pods', 'default/leaving', { gracePeriodSeconds: 30 });
  expect(used()).toEqual([['unhealthy'], ['unhealthy'], []]);
  const conditions = [{ type: 'docker.berth.dev/Unhealthy', status: 'True' }];
  addPod('slow', '10.244.1.10', { metadata, status: { ...unready({ running: {} }), conditions } });
  expect(used()).toEqual([['slow'], ['slow'], ['slow']]);
  addPod('healthy', '10.244.1.9', { metadata });
  expect(used()).toEqual([['healthy'], ['healthy'], ['healthy']]);
});
