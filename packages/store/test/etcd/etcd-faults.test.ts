// Requires: etcd

import { eventually, until } from '@berth/testing';
import { realWorld } from '@berth/world';
import { expect, test } from 'vitest';
import type { EtcdStoreOptions } from '../../src/etcd/etcd-store.ts';
import { openEtcdStore, prefixRange, type Store } from '../../src/index.ts';
import { Recorder } from '../contract/subject.ts';
import { startEtcdCluster } from '../etcd-cluster.ts';
import { startEtcd } from '../etcd-server.ts';

const mebibyte = 1024 ** 2;

test('a server whose etcd member is partitioned fails over to another one', async () => {
  await using cluster = await startEtcdCluster(3);
  await using store = await openAt({ endpoints: endpointsOf(cluster) });
  using watch = new Recorder(store, prefixRange('/a'), 1);
  await put(store, '/a', 'before');
  cluster.cutOff(0);
  // Requests in flight during the partition may fail with an unknown outcome, but none hangs and later ones succeed.
  await eventually(() => put(store, '/a', 'after'));
  await watch.until(({ received }) => received.some((text) => text.startsWith('a=after')));
  await put(store, '/a', 'last');
  await watch.until(({ received }) => received.some((text) => text.startsWith('a=last')));
  expect(watch.ended).toBeUndefined();
});

test('a server starts although its first endpoint is partitioned', async () => {
  await using cluster = await startEtcdCluster(3);
  await using before = await openAt({ endpoints: endpointsOf(cluster) });
  cluster.cutOff(0);
  await using store = await eventually(() => openAt({ endpoints: endpointsOf(cluster) }));
  await put(store, '/a', '1');
  expect(store.clusterId).toBe(before.clusterId);
});

test('an etcd with a small quota accepts writes of many times that size', async () => {
  await using server = await startEtcd({ 'quota-backend-bytes': String(32 * mebibyte) });
  const notices: string[] = [];
  const options = { endpoints: [server.endpoint] as const, onNotice: (notice: string) => void notices.push(notice) };
  await using store = await openAt(options);
  for (let round = 0; round < 600; round++) await put(store, '/a', `${round} ${'x'.repeat(mebibyte / 10)}`);
  const { kvs } = await store.range({ from: '/a', consistency: { kind: 'linearizable' } });
  expect(Buffer.from(kvs[0]?.value ?? []).toString('latin1', 0, 4)).toBe('599 ');
  expect(notices.join('\n')).toMatch(/etcd had reached its quota and rejected writes/);
  // The first alarm reveals the quota. From then on, history is compacted before the quota is reached.
  expect(notices.length).toBeLessThan(3);
});

test('a server starts with an etcd that is full of history', async () => {
  await using server = await startEtcd({ 'quota-backend-bytes': String(16 * mebibyte) });
  const fill = async (): Promise<void> => {
    const value = Buffer.alloc(mebibyte).toString('base64');
    const body = JSON.stringify({ key: Buffer.from('other').toString('base64'), value });
    await until(async () => !(await fetch(`http://${server.endpoint}/v3/kv/put`, { method: 'POST', body })).ok, 0);
  };
  await fill();
  await using store = await openAt({ endpoints: [server.endpoint], onNotice: () => undefined });
  await put(store, '/a', '1');
});

function openAt(options: Pick<EtcdStoreOptions, 'endpoints' | 'onNotice'>): Promise<Store> {
  const addresses = { apiAddress: 'server-1:6443', gatewayAddress: 'server-1:6444', peerAddress: '' };
  const member = { memberId: realWorld.random.uuid(), name: 'server-1', ...addresses };
  return openEtcdStore({ world: realWorld, member, requestTimeoutMs: 5_000, ...options });
}

function endpointsOf({
  members,
}: {
  readonly members: readonly { readonly endpoint: string }[];
}): [string, ...string[]] {
  return members.map(({ endpoint }) => endpoint) as [string, ...string[]];
}

async function put(store: Store, key: string, value: string): Promise<void> {
  await store.txn({ compare: [], success: [{ kind: 'put', key, value: Buffer.from(value) }] });
}
