import { parsedObjectCount } from '@berth/registry';
import { expect, test } from 'vitest';
import { LoopCluster, node, webDeployment } from './loop-cluster.ts';

const pods = 100;

// These counts do not depend on the machine. If one rises, pods have become more expensive: see docs/reference/performance.md.
test('the transactions, parsed objects and reconciliations for creating a pod are bounded, also beside many Services', async () => {
  await using cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  await cluster.create('nodes', undefined, node('n1'));
  cluster.sessions.set('n1', true);
  for (const app of ['web', ...Array.from({ length: 50 }, (_, at) => `other-${at}`)])
    await cluster.create('services', 'default', {
      metadata: { name: app },
      spec: { selector: { app }, ports: [{ port: 80 }] },
    });
  await cluster.settle();
  const counts = async () => ({
    transactions: cluster.memory.status().revision,
    parses: parsedObjectCount(),
    reconciliations: (await cluster.metrics.reconciliations.get()).values.reduce((sum, { value }) => sum + value, 0),
  });
  const before = await counts();

  await cluster.create('deployments.apps', 'default', webDeployment(pods));
  await cluster.settle();
  await Promise.all(cluster.pods.map((pod) => cluster.makeReady(pod)));
  await cluster.settle();

  expect(cluster.deployment?.status?.availableReplicas).toBe(pods);
  const after = await counts();
  const perPod = (name: keyof typeof after): number => (after[name] - before[name]) / pods;
  expect(perPod('transactions')).toBeLessThan(3.5);
  expect(perPod('parses')).toBeLessThan(0.1);
  expect(perPod('reconciliations')).toBeLessThan(1);
});
