import { join } from 'node:path';
import { realWorld, type World } from '@berth/world';
import { afterEach, beforeEach, expect, test } from 'vitest';
import {
  clockResetCause,
  type EmbeddedStore,
  openEmbeddedStore,
  prefixRange,
  type Revision,
  readEpoch,
  restoreSnapshot,
  revision,
  type Store,
  saveSnapshot,
} from '../../src/index.ts';
import { EmbeddedCluster, leadershipOf } from '../embedded-cluster.ts';

const dayMs = 86_400_000;
let wallMs: number;
const world: World = { ...realWorld, clock: { ...realWorld.clock, wallMs: () => wallMs } };
let cluster: EmbeddedCluster;
beforeEach(async () => {
  wallMs = Date.now();
  cluster = await EmbeddedCluster.start(1, { world });
});
afterEach(() => cluster[Symbol.asyncDispose]());

/** Each write is a second later than the one before. */
async function put(store: Store, value: string, cause = ''): Promise<Revision> {
  wallMs += 1000;
  const success = [{ kind: 'put', key: '/t/a', value: Buffer.from(value) } as const];
  return (await store.txn({ compare: [], success, cause })).revision;
}

async function valueAt(store: Store, at?: Revision): Promise<string> {
  const past = at === undefined ? {} : { revision: at };
  const { kvs } = await store.range({ from: '/t/a', ...past, consistency: { kind: 'linearizable' } });
  return Buffer.from(kvs[0]?.value ?? '').toString();
}

/** The first value that a watcher sees after `seen`, or why its watch ends. */
async function watchAfter(store: Store, seen: Revision): Promise<string> {
  const { promise, resolve } = Promise.withResolvers<string>();
  using _watch = store.watch(
    { ...prefixRange('/t/'), startRevision: revision(seen + 1) },
    {
      events([event]) {
        if (event?.kind === 'put') resolve(Buffer.from(event.kv.value).toString());
        return true;
      },
      end: ({ kind }) => resolve(kind),
    },
  );
  return await promise;
}

async function open(name: string): Promise<EmbeddedStore> {
  const options = cluster.optionsOf(0);
  const member = { ...options.member, peerAddress: '127.0.0.1:0' };
  const store = await openEmbeddedStore({ ...options, dataDirectory: join(cluster.directory, name), member });
  await leadershipOf(store, 'leader');
  return store;
}

async function restore(snapshot: string, name: string): Promise<EmbeddedStore> {
  const { member } = cluster.optionsOf(0);
  await restoreSnapshot({ world, snapshot, dataDirectory: join(cluster.directory, name), member });
  return await open(name);
}

async function save(store: EmbeddedStore, name: string): Promise<string> {
  const file = join(cluster.directory, `${name}.snapshot`);
  await saveSnapshot(store.snapshot(), file);
  return file;
}

test('no revision is used twice, however often a snapshot is restored, and watchers of lost revisions must list again', async () => {
  const saved = await put(cluster.at(0), 'saved');
  const snapshot = await save(cluster.at(0), 'first');
  const lost = await put(cluster.at(0), 'lost');

  await using first = await restore(snapshot, 'first');
  const afterFirst = await put(first, 'after the first restore');
  expect(afterFirst).toBeGreaterThan(lost);
  expect(await watchAfter(first, lost)).toBe('compacted');
  await expect(valueAt(first, lost)).rejects.toMatchObject({ code: 'compacted' });
  expect(await watchAfter(first, saved)).toBe('after the first restore');

  await using second = await restore(snapshot, 'second');
  expect(second.status().revision).toBeGreaterThan(afterFirst);
  expect(await watchAfter(second, afterFirst)).toBe('compacted');
});

test('each restore starts a later epoch, also one by the command of 0.2.0', async () => {
  await put(cluster.at(0), 'saved');
  const snapshot = await save(cluster.at(0), 'first');
  wallMs += dayMs;
  expect(await readEpoch(cluster.at(0))).toEqual({ id: '', revision: 0, ancestors: [] });
  await using first = await restore(snapshot, 'first');
  const lost = await put(first, 'lost');
  await using second = await restore(snapshot, 'second');
  const epoch = await readEpoch(second);
  expect(epoch?.revision).toBeGreaterThan(lost);
  expect(epoch?.id).not.toBe((await readEpoch(first))?.id);
  const record = { kind: 'put', key: '/berth/last-restore', value: Buffer.from('{}') } as const;
  const { revision } = await second.txn({ compare: [], success: [record] });
  expect(await readEpoch(second)).toEqual({ id: `revision-${revision}`, revision, ancestors: [epoch?.id, ''] });
});

test('the history on both sides of a restore can be read, saved, restored again and compacted', async () => {
  const oldest = await put(cluster.at(0), 'oldest');
  const oldestMs = wallMs;
  await put(cluster.at(0), 'saved');
  await using first = await restore(await save(cluster.at(0), 'first'), 'first');
  const between = await put(first, 'between');
  const betweenMs = wallMs;
  await put(first, 'saved again');
  {
    await using second = await restore(await save(first, 'second'), 'second');
    const last = await put(second, 'last');
    expect([await second.revisionAt(oldestMs), await second.revisionAt(betweenMs)]).toEqual([oldest, between]);
    expect([await valueAt(second, oldest), await valueAt(second, between)]).toEqual(['oldest', 'between']);
    await second.compact(last);
    expect(second.status().gaps).toBeUndefined();
  }
  await using reopened = await open('second');
  expect(await valueAt(reopened)).toBe('last');
  await save(reopened, 'third');
});

test('after a clock reset, writes get the current time and are found by it, also after a restart', async () => {
  const before = await put(cluster.at(0), 'before');
  const beforeMs = wallMs;
  wallMs += 400 * dayMs;
  for (let count = 0; count < 8; count++) await put(cluster.at(0), 'ahead');
  wallMs -= 400 * dayMs;
  await put(cluster.at(0), 'reset', clockResetCause);
  const after = await put(cluster.at(0), 'after');
  const found = async (store: Store) => [await store.revisionAt(beforeMs), await store.revisionAt(wallMs)];
  expect(await found(cluster.at(0))).toEqual([before, after]);
  await cluster.stop(0);
  expect(await found(await cluster.restart(0))).toEqual([before, after]);
});
