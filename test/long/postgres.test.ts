// Requires: root, docker, busybox, kubectl, ip, nft, iptables, conntrack, haproxy, rsync, restic, postgres, pg_amcheck, mkfs.ext4, mkfs.xfs

// To run single seeds, also above 20: POSTGRES_SEEDS=3,14 npm run test:long -- test/long/postgres.test.ts
// A seed fixes the file system, the operations and their start times. The timing of the cluster still varies.

import { join } from 'node:path';
import { afterAll, describe, test } from 'vitest';
import { devDirectory } from '../../packages/cli/src/dev/cluster-state.ts';
import { mountLoopDisk } from '../support/node-agent/loop-disk.ts';
import { suiteWithCluster } from '../system/support/cluster-suite.ts';
import { Postgres } from '../system/support/postgres.ts';
import { buildPostgresImage } from '../system/support/postgres-image.ts';
import { nodes, runOverlap } from './postgres/overlap.ts';
import { overlapPlan } from './postgres/overlap-plan.ts';

const selection = process.env['POSTGRES_SEEDS'];
if (selection !== undefined && !/^\d+(?:,\d+)*$/.test(selection))
  throw new Error(`POSTGRES_SEEDS is "${selection}"; expected numbers, such as 3,14`);
const seeds = selection?.split(',').map(Number) ?? Array.from({ length: 20 }, (_, index) => index + 1);
const byFileSystem = Map.groupBy(seeds, (seed) => (Math.ceil(seed / 10) % 2 === 1 ? 'ext4' : 'xfs'));

describe.each([...byFileSystem])('PostgreSQL on %s', (type, own) => {
  const cluster = suiteWithCluster(async (each) => {
    await buildPostgresImage();
    await each.dev('up', '--dcs', '3', '--nodes', '1', '--port', '0');
    // `Cluster.down` unmounts the disks, also those of an aborted run.
    for (const node of nodes)
      await mountLoopDisk(join(devDirectory(each.directory).dataOf(node), 'volumes'), type, 2_048);
  });
  /** The seeds share a database until one of them fails. */
  let postgres: Postgres | undefined;
  afterAll(() => postgres?.[Symbol.asyncDispose]());

  for (const seed of own) {
    const operations = overlapPlan(seed).map(({ operation }) => operation);
    test(`seed ${seed}: refresh, ${operations.join(', ')}`, async () => {
      try {
        if (postgres === undefined) {
          postgres = new Postgres(cluster, `postgres-${seed}`);
          await postgres.create();
          await postgres.untilStandby();
        }
        await runOverlap(cluster, postgres, seed);
      } catch (error) {
        await using failed = postgres;
        postgres = undefined;
        process.stderr.write(`seed ${seed}: ${String(error)}\n${await failed?.describe()}\n`);
        await cluster.kubectl.attempt(['uncordon', ...nodes]);
        throw error;
      }
    });
  }
});
