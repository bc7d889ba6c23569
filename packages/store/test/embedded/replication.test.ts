import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { eventually, until } from '@berth/testing';
import { afterAll, describe, expect, test } from 'vitest';
import { prefixRange, type Revision, revision, type Store } from '../../src/index.ts';
import { expectError, Recorder } from '../contract/subject.ts';
import { EmbeddedCluster, leadershipOf } from '../embedded-cluster.ts';

const cluster = await EmbeddedCluster.start(3, {
  log: { checkpointEntries: 40, trailingEntries: 10, snapshotChunkBytes: 4096 },
});
afterAll(() => cluster[Symbol.asyncDispose]());

// The tests share one cluster and leave all its members running.
describe('three servers', () => {
  test('go on writing when the leader stops', async () => {
    const leader = await indexOfLeader();
    const [other, third] = others(leader);
    await put(cluster.at(other), 'one/before', '1');
    await cluster.stop(leader);
    await put(cluster.at(other), 'one/after', '2');
    await put(cluster.at(third), 'one/after', '3');
    expect(await all(cluster.at(other), 'one')).toEqual(['after=3', 'before=1']);
    expect(await all(cluster.at(third), 'one')).toEqual(['after=3', 'before=1']);
    await cluster.restart(leader);
  });

  test('catch up a member that was down, and its watchers miss nothing', async () => {
    await cluster.settled();
    const [away, other] = others(await indexOfLeader());
    const start = await put(cluster.at(other), 'two/a', '0');
    await cluster.stop(away);
    for (let i = 1; i <= 20; i++) await put(cluster.at(other), 'two/a', String(i));
    const returned = await cluster.restart(away);
    await cluster.settled();
    using watch = new Recorder(returned, { ...prefixRange('/t/two/'), startRevision: start }, 7);
    await watch.count(21);
    expect(watch.received.at(0)).toBe('a=0');
    expect(watch.received.at(-1)).toBe('a=20 (was 19)');
    expect(await all(returned, 'two')).toEqual(['a=20']);
  });

  test('send a snapshot with the history to a member that missed more than the log retains', async () => {
    await cluster.settled();
    const [away, other] = others(await indexOfLeader());
    const store = cluster.at(other);
    const old = await put(store, 'three/a', 'old');
    using watch = new Recorder(store, prefixRange('/t/three/'), 9);
    await cluster.stop(away);
    // The log is retained for a follower that may only be slow, so this takes more writes than the limits suggest.
    const leader = cluster.at(await indexOfLeader());
    const missed = leader.metrics().appliedIndex + 200;
    // The metrics are up to a second old. The pause between the rounds keeps the snapshot small meanwhile.
    let last = old;
    await until(async () => {
      const written = await Promise.all(
        Array.from({ length: 10 }, (_, i) => put(store, `three/k${last}-${i}`, 'x'.repeat(100))),
      );
      last = revision(Math.max(...written));
      return (leader.metrics().core?.status.baseIndex ?? 0) >= missed;
    }, 50);
    const returned = await cluster.restart(away);
    // A member knows its leader long before the snapshot has arrived, and a read would time out while it waits for that.
    await until(() => returned.status().revision >= last);
    await cluster.settled();
    const notices = (): number => returned.metrics().core?.notices['snapshot-installed'] ?? 0;
    expect(await all(returned, 'three')).toEqual(await all(store, 'three'));
    const range = { ...prefixRange('/t/three/'), consistency: { kind: 'linearizable' } } as const;
    const past = await returned.range({ ...range, revision: old });
    expect(past.kvs.map((kv) => kv.key)).toEqual(['/t/three/a']);
    using replay = new Recorder(returned, { ...prefixRange('/t/three/'), startRevision: old }, 9);
    await replay.count(watch.events.length + 1);
    expect(replay.received.slice(1)).toEqual(watch.received);
    await until(() => notices() === 1);
    await expect.poll(() => readdir(join(cluster.optionsOf(away).dataDirectory, 'incoming'))).toEqual([]);
  });

  test('keep everything acknowledged when all of them restart', async () => {
    await cluster.settled();
    for (let i = 0; i < 30; i++) await put(cluster.at(i % 3), `four/k${i}`, String(i));
    const { clusterId } = cluster.at(0);
    const past = await put(cluster.at(0), 'four/k0', 'changed');
    await Promise.all([cluster.stop(0), cluster.stop(1), cluster.stop(2)]);
    await Promise.all([cluster.restart(2), cluster.restart(0), cluster.restart(1)]);
    await cluster.settled();
    expect(cluster.at(0).clusterId).toBe(clusterId);
    const range = { ...prefixRange('/t/four/'), consistency: { kind: 'linearizable' } } as const;
    const old = await cluster.at(1).range({ ...range, revision: revision(past - 1) });
    expect(old.kvs.map((kv) => Buffer.from(kv.value).toString())).toContain('0');
    expect(await all(cluster.at(2), 'four')).toHaveLength(30);
    expect((await all(cluster.at(2), 'four'))[0]).toBe('k0=changed');
    expect(cluster.stores.map((store) => store.storage.verdict)).toEqual(['ok', 'ok', 'ok']);
  });

  test('reject writes and linearizable reads quickly without a majority, and name the missing members', async () => {
    await cluster.settled();
    const left = cluster.at(2);
    await put(left, 'five/a', '1');
    await Promise.all([cluster.stop(0), cluster.stop(1)]);
    await leadershipOf(left, 'leaderless');
    await expectError('unavailable', put(left, 'five/a', '2'));
    const error = await put(left, 'five/a', '2').catch((reason: Error) => reason);
    expect(String(error)).toMatch(/server-1 .* does not answer/);
    expect(String(error)).toMatch(/server-2 .* does not answer/);
    await expectError('unavailable', left.range({ from: '/t/five/a', consistency: { kind: 'linearizable' } }));
    const local = await left.range({ from: '/t/five/a', consistency: { kind: 'local' } });
    expect(local.kvs).toHaveLength(1);
    await Promise.all([cluster.restart(0), cluster.restart(1)]);
    await cluster.settled();
    await put(left, 'five/a', '3');
    expect(await all(left, 'five')).toEqual(['a=3']);
  });

  test('rule 65: a fence of an ended leadership term is rejected', async () => {
    await cluster.settled();
    const leader = cluster.at(await indexOfLeader());
    const leadership = await leadershipOf(leader, 'leader');
    if (leadership.kind !== 'leader') throw new Error('no leader');
    const next = cluster.at(others(await indexOfLeader())[0]);
    // On a busy machine the transferee may be too slow on the first attempt.
    await eventually(() => leader.members.transfer(next.memberId));
    await leadershipOf(next, 'leader');
    const put = { kind: 'put', key: '/t/six/a', value: Buffer.from('x') } as const;
    await expectError('fenced', leader.txn({ compare: [], success: [put], fence: leadership.fence }));
    expect(await all(leader, 'six')).toEqual([]);
  });
});

async function indexOfLeader(): Promise<number> {
  const leader = await cluster.leader();
  return [0, 1, 2].findIndex((index) => cluster.isRunning(index) && cluster.at(index) === leader);
}

function others(index: number): [number, number] {
  return [(index + 1) % 3, (index + 2) % 3];
}

async function put(store: Store, name: string, value: string): Promise<Revision> {
  const operation = { kind: 'put', key: `/t/${name}`, value: Buffer.from(value) } as const;
  return (await store.txn({ compare: [], success: [operation] })).revision;
}

async function all(store: Store, group: string): Promise<string[]> {
  const prefix = `/t/${group}/`;
  const { kvs } = await store.range({ ...prefixRange(prefix), consistency: { kind: 'linearizable' } });
  return kvs.map((kv) => `${kv.key.slice(prefix.length)}=${Buffer.from(kv.value).toString()}`);
}
