import { newClusterNetworkSettings, resources } from '@berth/api';
import { createRegistry, openObjectCache } from '@berth/registry';
import { memoryStore } from '@berth/store';
import { until } from '@berth/testing';
import { realWorld as world } from '@berth/world';
import { pino } from 'pino';
import { expect, test } from 'vitest';
import { ReportCheck } from '../../src/gateway/report-check.ts';
import { followNetwork } from '../gateway/followed-network.ts';

const { configMaps, nodes, services } = resources;
const context = { requester: { user: 'admin', groups: [] }, cause: 'user:admin' };
const annotations = { 'berth.dev/public-address': '203.0.113.1' };
const settings = { namespace: 'kube-system', name: 'berth-network' };
const log = pino({ level: 'silent' });

async function openCluster(stack: AsyncDisposableStack) {
  const store = stack.use(memoryStore(world));
  const registry = createRegistry({ store, world, admission: [] });
  const cache = stack.use(openObjectCache({ store, world }));
  await registry.create(resources.namespaces, undefined, { metadata: { name: 'kube-system' } }, context);
  await registry.create(configMaps, 'kube-system', { metadata: settings, data: newClusterNetworkSettings }, context);
  const addNode = async (name: string, address: string): Promise<void> => {
    await registry.create(
      nodes,
      undefined,
      { metadata: { name, annotations }, spec: { podCIDR: `10.244.${address.at(-1)}.0/24` } },
      context,
    );
    const status = { addresses: [{ type: 'InternalIP', address }] };
    await registry.modify(nodes, { name }, 'status', (node) => ({ ...node, status }), context);
  };
  return { store, registry, cache, addNode };
}

test('a new node behind a shared public address serves the load balancers, whose status does not change', async () => {
  await using stack = new AsyncDisposableStack();
  const { addNode, cache, registry } = await openCluster(stack);
  const feed = stack.use(followNetwork(cache, world));
  const [metadata, ports] = [{ namespace: 'kube-system', name: 'web' }, [{ port: 80, protocol: 'TCP' }]];
  await registry.create(services, 'kube-system', { metadata, spec: { type: 'LoadBalancer', ports } }, context);
  const status = { loadBalancer: { ingress: [{ ip: '203.0.113.1', ports }] } };
  await registry.modify(services, metadata, 'status', (service) => ({ ...service, status }), context);
  for (const address of ['10.0.0.1', '10.0.0.2']) {
    await addNode(`n${address}`, address);
    await until(() => feed.current.services[0]?.ports[0]?.balancerIps.includes(address) === true);
  }
});

test('a node can neither publish an address nor make itself a name server', async () => {
  await using stack = new AsyncDisposableStack();
  const check = new ReportCheck({ ...(await openCluster(stack)), nodeName: 'n1', log, recordEvent: () => undefined });
  const metadata = { annotations, labels: { 'berth.dev/public-dns': 'true' } };
  expect(check.node({ apiVersion: 'v1', kind: 'Node', metadata, spec: {} }).metadata).toEqual({
    annotations: {},
    labels: {},
  });
});
