import { test } from 'vitest';
import type { Cluster } from '../support/cluster.ts';
import { loseDirectories, Postgres } from '../support/postgres.ts';
import { buildPostgresImage } from '../support/postgres-image.ts';

/** The short case of test/long/postgres.test.ts. */
export function database(cluster: Cluster): void {
  test('a backup overlaps a standby refresh: PostgreSQL is intact after a failover and after a restore', async () => {
    await buildPostgresImage();
    await using postgres = new Postgres(cluster, 'database');
    try {
      await postgres.create();
      const backup = await postgres.backUp('first');
      const volumes = await postgres.untilStandby();
      using _lost = loseDirectories(volumes);
      await postgres.failOver(volumes[0]?.node ?? '');
      await postgres.expectIntact(volumes[0]?.standby?.complete?.asOfMs);
      await postgres.expectRestorable('first', backup);
    } catch (error) {
      process.stderr.write(await postgres.describe());
      throw error;
    }
  });
}
