import { expect, test } from 'vitest';
import { EmbeddedCluster } from '../../../packages/store/test/embedded-cluster.ts';
import { databaseBytes, renewLeases } from '../../../packages/store/test/steady-writes.ts';

test('after 216,000 renewals of Leases, the log takes at most 10 MB', async () => {
  await using cluster = await EmbeddedCluster.start(1);
  await renewLeases(cluster.at(0), 216_000, 100);
  await expect.poll(() => databaseBytes(cluster.optionsOf(0).dataDirectory, 'log')).toBeLessThanOrEqual(10e6);
});
