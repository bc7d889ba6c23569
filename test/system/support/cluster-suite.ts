import { startingServer } from '@berth/testing';
import { afterAll, beforeAll, inject } from 'vitest';
import { afterFailure } from '../../after-failure.ts';
import { Cluster } from './cluster.ts';
import { keepDevLogs } from './kept-logs.ts';
import { berthResources } from './leftovers.ts';
import { reportTimes } from './measured-times.ts';
import { ensureTestImages } from './test-image.ts';
import { until } from './waiting.ts';

const resourcesBefore = new WeakMap<Cluster, readonly string[]>();

/**
 * Starts one cluster for all tests of a file and removes it after the last test, even after failures. The file fails if
 * the cluster leaves anything on the machine.
 */
export function suiteWithCluster(start: (cluster: Cluster) => Promise<unknown>): Cluster {
  const cluster = new Cluster();

  beforeAll(async () => {
    await cluster.down();
    const before = await berthResources(cluster.directory);
    resourcesBefore.set(cluster, before);
    if (before.some((trace) => /^(?:link berth0|namespace berth-)/.test(trace)))
      throw new Error('another local cluster is running on this machine; take it down first: npm run down');
    await ensureTestImages();
    await startingServer(() => start(cluster));
  });

  afterAll(async () => {
    await cluster.down();
    reportTimes(inject('timesFile'));
    await untilNothingLeft(cluster);
  });

  afterFailure(() => keepDevLogs(cluster.directory));

  return cluster;
}

/**
 * Waits until the machine has no Berth resources that it did not have before the cluster. Removing a network interface
 * can take a moment.
 */
export async function untilNothingLeft(cluster: Cluster): Promise<void> {
  const before = resourcesBefore.get(cluster) ?? [];
  await until({
    what: 'the cluster has left nothing on this machine',
    withinMs: 30_000,
    poll: async () => (await berthResources(cluster.directory)).filter((trace) => !before.includes(trace)),
    condition: (left) => left.length === 0,
  });
}
