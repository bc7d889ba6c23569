import { until } from '@berth/testing';
import { afterAll, expect, test } from 'vitest';
import type { EmbeddedStore } from '../../src/index.ts';
import { EmbeddedCluster, testTimings } from '../embedded-cluster.ts';

// All three members share this test's thread as their main thread, so blocking it blocks all of them.
const cluster = await EmbeddedCluster.start(3);
afterAll(() => cluster[Symbol.asyncDispose]());

test('main threads that are blocked for longer than the election timeout cause no election', async () => {
  await cluster.settled();
  const before = await nextMetrics();
  const writing = Array.from({ length: 20 }, (_, i) => put(cluster.at(i % 3), `/busy/${i}`));
  beBusy(3 * testTimings.electionMs);
  await Promise.all(writing);
  beBusy(3 * testTimings.electionMs);
  await put(cluster.at(0), '/after');
  expect(await nextMetrics()).toEqual(before);
});

test('garbage collection of a large heap on the main thread causes no election', async () => {
  await cluster.settled();
  const before = await nextMetrics();
  let objects: unknown[] = [];
  for (let round = 0; round < 3; round++) {
    objects = [];
    for (let i = 0; i < 300_000; i++) objects.push({ name: `object ${i}`, labels: { app: 'web', number: i } });
    await put(cluster.at(round), `/garbage/${round}`);
  }
  expect(objects).toHaveLength(300_000);
  expect(await nextMetrics()).toEqual(before);
});

/** Leader, term and campaigns, from the next metrics of all consensus threads. */
async function nextMetrics(): Promise<unknown[]> {
  const reported = cluster.stores.map((store) => store.metrics().core);
  await until(() => cluster.stores.every((store, index) => store.metrics().core !== reported[index]));
  return cluster.stores.map((store) => {
    const { status, notices } = store.metrics().core ?? {};
    const campaigns = Object.entries(notices ?? {}).filter(([notice]) => notice.includes('campaign'));
    return { term: status?.term, leader: status?.leader, campaigns };
  });
}

/** Computes, without ever yielding. */
function beBusy(ms: number): void {
  const endMs = performance.now() + ms;
  for (let i = 0; performance.now() < endMs; i++) Math.sqrt(i);
}

async function put(store: EmbeddedStore, key: string): Promise<void> {
  await store.txn({ compare: [], success: [{ kind: 'put', key, value: Buffer.from('x') }] });
}
