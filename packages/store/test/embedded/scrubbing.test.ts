import { open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually, until } from '@berth/testing';
import { expect, test } from 'vitest';
import { prefixRange, type Store } from '../../src/index.ts';
import { EmbeddedCluster } from '../embedded-cluster.ts';

/** Afterwards the store has replayed its log. A damaged file would stop the replay, and the server with it. */
const readAll = (store: Store) =>
  eventually(() => store.range({ ...prefixRange('/t/'), consistency: { kind: 'linearizable' } }));

test('a file that is corrupted under a running server is reported once, in a message and in the metrics', async () => {
  const reported: string[] = [];
  const onDamage = (damage: string): void => void reported.push(damage);
  await using cluster = await EmbeddedCluster.start(1, { scrubPauseMs: 10, onDamage });
  for (let i = 0; i < 20; i++) {
    const put = { kind: 'put', key: `/t/${i}`, value: Buffer.from('x') } as const;
    await cluster.at(0).txn({ compare: [], success: [put] });
  }
  // A restart moves what is in LevelDB's journal to a table.
  await cluster.stop(0);
  const store = await cluster.restart(0);
  await readAll(store);
  const directory = join(cluster.optionsOf(0).dataDirectory, 'log');
  const [table] = (await readdir(directory)).filter((name) => name.endsWith('.ldb'));
  const path = join(directory, table as string);
  const passes = (rounds: number): number => store.metrics().scrub.filesChecked + rounds * 4;
  await until(() => store.metrics().scrub.filesChecked > 0);
  expect(store.metrics().scrub.damage).toEqual([]);
  const file = await open(path, 'r+');
  await file.write(Buffer.from([0xff, 0xff, 0xff]), 0, 3, 20);
  await file.close();
  await until(() => reported.length > 0);
  const goal = passes(2);
  await until(() => store.metrics().scrub.filesChecked >= goal);
  expect(reported).toEqual([expect.stringContaining(path)]);
  expect(store.metrics().scrub.damage).toEqual(reported);
});

test.each(['log', 'state-1'])('a restart repairs a damaged file in %s from the other servers', async (name) => {
  const log = { checkpointEntries: 5, trailingEntries: 2 };
  const found: string[] = [];
  const note = (reason: string): void => void found.push(reason);
  // A read may meet the damage before the scrubber does, which stops the server.
  await using cluster = await EmbeddedCluster.start(3, { scrubPauseMs: 10, onDamage: note, onFatal: note, log });
  const put = (key: string) =>
    eventually(() => cluster.at(2).txn({ compare: [], success: [{ kind: 'put', key, value: Buffer.from('x') }] }));
  for (let i = 0; i < 15; i++) await put(`/t/${i}`);
  await cluster.stop(2);
  await readAll(await cluster.restart(2));
  expect(found).toEqual([]);
  const directory = join(cluster.optionsOf(2).dataDirectory, name);
  for (const table of (await readdir(directory)).filter((each) => each.endsWith('.ldb'))) {
    await using file = await open(join(directory, table), 'r+');
    await file.write(Buffer.from([0xff, 0xff, 0xff]), 0, 3, 20);
  }
  await until(() => found.length > 0);
  await cluster.stop(2);
  const store = await cluster.restart(2);
  expect(store.storage.reasons.join()).toMatch(/\.ldb|the state is lost/);
  await put('/t/next');
  const { kvs } = await store.range({ ...prefixRange('/t/'), consistency: { kind: 'linearizable' } });
  expect(kvs).toHaveLength(16);
  await cluster.stop(2);
  expect((await cluster.restart(2)).storage.reasons.join()).not.toMatch(/\.ldb|the state is lost/);
});
