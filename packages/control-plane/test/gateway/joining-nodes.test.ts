import { resources } from '@berth/api';
import type { View } from '@berth/controllers';
import { tableOfEntries, withBalancerIps } from '@berth/wire';
import { expect, test } from 'vitest';
import { loadBalancerController } from '../../../controllers/src/load-balancer/load-balancer-controller.ts';
import { VirtualGateway } from './virtual-gateway.ts';

/** The bytes that one node gets for a join, in a cluster with five load balancers and the DNS Service. */
async function costsWith(nodeCount: number) {
  const model = new VirtualGateway();
  const putNode = (at: number, ready = 'True') => {
    const addresses = [{ type: 'InternalIP', address: `10.0.0.${at}` }];
    return model.put(`nodes/n${at}`, {
      metadata: { labels: { 'topology.kubernetes.io/zone': at < nodeCount ? `z${at % 3}` : 'new' } },
      spec: { podCIDR: `10.128.${at}.0/24` },
      status: { addresses, conditions: [{ type: 'Ready', status: ready }] },
    });
  };
  const reconcile = async (): Promise<void> => {
    await model.world.runFor(10);
    const now = { wallMs: 0, monotonicMs: 0, observingSinceMonotonicMs: 0 };
    const { writes } = loadBalancerController.reconcile(model.cache as unknown as View, '*load-balancers', now);
    const statuses = writes.flatMap((write) => (write.kind === 'updateStatus' ? write.object : []));
    expect(statuses).toHaveLength(5);
    for (const object of statuses) await model.put(`services/d/${object.metadata.name}`, { ...object });
    await model.world.runFor(2000);
  };
  for (let at = 0; at < nodeCount; at++) await putNode(at);
  const ports = ['UDP', 'TCP'].map((protocol) => ({ name: protocol, port: 53, protocol }));
  await model.put('services/kube-system/kube-dns', { spec: { clusterIP: '10.96.0.10', ports } });
  for (const at of [1, 2, 3, 4, 5]) {
    const spec = { type: 'LoadBalancer', clusterIP: `10.96.1.${at}`, ports: [{ port: 8000 + at }] };
    await model.put(`services/d/s${at}`, { spec });
  }
  await reconcile();
  const versions = model.observe('n1');
  await model.untilSynced(1);
  const bytesOf = async (change: () => Promise<void>): Promise<number> => {
    model.resetCounts();
    await change();
    await reconcile();
    return model.counts.bytes;
  };
  const [joinBytes, known] = [await bytesOf(() => putNode(250)), versions.length];
  await bytesOf(() => putNode(0, 'Unknown'));
  expect(versions).toHaveLength(known);
  const { routes, services } = tableOfEntries(0, versions.at(-1)?.entries ?? new Map());
  const served = services.slice(0, 5).map((entry) => withBalancerIps(entry, routes).ports[0]?.balancerIps.length);
  expect(served).toEqual(Array(5).fill(nodeCount + 1));
  expect(model.cache.of(resources.services).get('d/s1')?.status?.loadBalancer?.ingress).toHaveLength(16);
  return joinBytes;
}

test('with load balancers, a join costs a node the same with 50 and 200 nodes, and a lost node costs nothing', async () => {
  const [few, many] = [await costsWith(50), await costsWith(200)];
  expect(few).toBeLessThan(1000);
  // Revisions and positions have more digits.
  expect(many - few).toBeLessThanOrEqual(16);
});
