import { temporaryDirectory, until } from '@berth/testing';
import { expect, test } from 'vitest';
import { realDisk } from '../../src/host/disk.ts';
import { prefixRange } from '../../src/index.ts';
import { EmbeddedCluster } from '../embedded-cluster.ts';
import { keysInUse, openState } from '../state-in-use.ts';
import { databaseBytes, renewLeases } from '../steady-writes.ts';

test('the disk space of the truncated log and of the trimmed history is freed', async () => {
  await using cluster = await EmbeddedCluster.start(1, {
    maintenanceEveryMs: 50,
    retention: { historyBytes: 500_000 },
    log: { checkpointEntries: 500, trailingEntries: 250 },
  });
  // Each database gets 8 MB.
  await renewLeases(cluster.at(0), 10_000, 800);
  const { dataDirectory } = cluster.optionsOf(0);
  await expect.poll(() => databaseBytes(dataDirectory, 'log')).toBeLessThan(3e6);
  await expect.poll(() => databaseBytes(dataDirectory, 'state')).toBeLessThan(3e6);
});

test('members with different retentions keep the history that the leader chooses', async () => {
  await using cluster = await EmbeddedCluster.start(1, {
    maintenanceEveryMs: 50,
    retention: { historyBytes: 400_000 },
  });
  // A learner cannot become the leader.
  await cluster.join(false);
  await cluster.stop(1);
  const [leader, other] = [
    cluster.at(0),
    await cluster.restart(1, { retention: { historyBytes: 30_000, historyMs: 1 } }),
  ];
  await renewLeases(leader, 1_000, 8);
  await until(() => leader.metrics().historyBytes <= 400_000);
  const { compactRevision, revision } = leader.status();
  expect(revision - compactRevision).toBeGreaterThan(100);
  await until(() => other.status().compactRevision === compactRevision && other.status().revision === revision);
  // After a restart, the history is read from the disk, where the members have different segments.
  await cluster.stop(1);
  const oldest = [leader, await cluster.restart(1)].map(async (store) => {
    const { kvs } = await store.range({
      ...prefixRange('/t/'),
      revision: compactRevision,
      consistency: { kind: 'local' },
    });
    return kvs.map(({ key, modRevision, value }) => `${key} ${modRevision} ${Buffer.from(value).toString('hex')}`);
  });
  expect(await oldest[1]).toEqual(await oldest[0]);
});

test('history that exceeds its buffer can be read before it has reached the disk', async () => {
  await using directory = await temporaryDirectory('history');
  const { state, write } = await openState(directory.path, undefined, { ...realDisk, bufferBytes: () => 1_000 });
  write(0);
  const page = await Promise.resolve(state.history.page(2)).finally(() => state.close());
  expect(page.transactions).toHaveLength(keysInUse);
});
