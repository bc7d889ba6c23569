import { GCProfiler, getHeapStatistics } from 'node:v8';
import { listenerCallCount, parsedObjectCount } from '@berth/registry';
import { expect, onTestFinished, test } from 'vitest';
import { LoopCluster, node, webDeployment } from './loop-cluster.ts';

const pods = 100;

// These counts do not depend on the machine. If one rises, pods have become more expensive: see docs/reference/performance.md.
test('the work for creating a pod is bounded, also beside many Services', async () => {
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
  const { stringify } = JSON;
  let serializations = 0;
  JSON.stringify = (...given: unknown[]): string => {
    serializations += 1;
    return Reflect.apply(stringify, JSON, given);
  };
  onTestFinished(() => void Object.assign(JSON, { stringify }));
  const counts = async () => ({
    transactions: cluster.memory.status().revision,
    serializations,
    callbacks: listenerCallCount(),
    parses: parsedObjectCount(),
    reconciliations: (await cluster.metrics.reconciliations.get()).values.reduce((sum, { value }) => sum + value, 0),
  });
  const before = await counts();
  const allocatedBytes = countAllocations();

  await cluster.create('deployments.apps', 'default', webDeployment(pods));
  await cluster.settle();
  await Promise.all(cluster.pods.map((pod) => cluster.makeReady(pod)));
  await cluster.settle();

  expect(cluster.deployment?.status?.availableReplicas).toBe(pods);
  const bytes = allocatedBytes();
  const after = await counts();
  const perPod = (name: keyof typeof after): number => (after[name] - before[name]) / pods;
  expect(perPod('transactions')).toBeLessThan(3.5);
  expect(perPod('serializations')).toBeLessThan(5.5);
  expect(perPod('callbacks') / perPod('transactions')).toBeLessThan(13);
  // This count includes compilation, and varies by a few percent.
  expect(bytes / pods).toBeLessThan(200_000);
  expect(perPod('parses')).toBeLessThan(0.1);
  expect(perPod('reconciliations')).toBeLessThan(1);
});

test('a Service that is created between two changes of a pod follows the second', async () => {
  await using cluster = new LoopCluster();
  cluster.start();
  await cluster.settle();
  await cluster.create('nodes', undefined, node('n1'));
  cluster.sessions.set('n1', true);
  await cluster.create('deployments.apps', 'default', webDeployment(1));
  await cluster.settle();
  const spec = { selector: { app: 'web' }, ports: [{ port: 80 }] };
  await cluster.create('services', 'default', { metadata: { name: 'web' }, spec });
  await cluster.completeRollout();

  expect(cluster.cache.of('endpoints').get('default/web')).toMatchObject({
    subsets: [{ addresses: [{ ip: '10.244.0.9' }] }],
  });
});

/** The result gives the bytes that were allocated on the heap since this call. */
function countAllocations(): () => number {
  const profiler = new GCProfiler();
  profiler.start();
  const usedBefore = getHeapStatistics().used_heap_size;
  return () => {
    const growth = getHeapStatistics().used_heap_size - usedBefore;
    return profiler
      .stop()
      .statistics.reduce(
        (sum, { afterGC, beforeGC }) =>
          sum + beforeGC.heapStatistics.usedHeapSize - afterGC.heapStatistics.usedHeapSize,
        growth,
      );
  };
}
