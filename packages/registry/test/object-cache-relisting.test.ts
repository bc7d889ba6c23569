import { memoryStore, type Revision, revision, type Store, type WatchSink } from '@berth/store';
import { realWorld, type World } from '@berth/world';
import { expect, test } from 'vitest';
import { podObject, putObject } from '../../../test/support/registry/store-objects.ts';
import { openObjectCache } from '../src/index.ts';

const world: World = {
  ...realWorld,
  timers: {
    after: (delayMs, run) => realWorld.timers.after(delayMs, run),
    every: (intervalMs, run) => realWorld.timers.every(intervalMs, run),
    soon: (run) => void setImmediate(run),
    sleep: () => Promise.resolve(),
  },
};

/**
 * Simulates etcd, where each read may reach another member. A lagging member serves the reads that its revision
 * satisfies.
 */
class Members {
  behindAt: Revision | undefined;
  /** Watches receive no events. */
  isDeaf = false;
  readonly store: Store;
  #sink: WatchSink | undefined;

  constructor(store: Store) {
    const range: Store['range'] = async (request) => {
      const at = request.consistency.kind === 'local' ? this.behindAt : undefined;
      return at === undefined
        ? store.range(request)
        : { ...(await store.range({ ...request, revision: at })), revision: at };
    };
    const watch: Store['watch'] = (request, sink) => {
      this.#sink = sink;
      return store.watch(request, { events: (events, at) => this.isDeaf || sink.events(events, at), end: sink.end });
    };
    this.store = { range, watch } as Store;
  }

  endWatch(): void {
    this.#sink?.end({ kind: 'compacted', compactRevision: revision(1) });
  }
}

test('a relist does not report objects as deleted because a store member lags behind', async () => {
  await using store = memoryStore(realWorld);
  const members = new Members(store);
  await using cache = openObjectCache({ store: members.store, world });
  const first = await putObject(store, '/registry/pods/default/a', podObject('a'));
  await cache.waitFor(await putObject(store, '/registry/pods/default/b', podObject('b')));
  const changes: string[] = [];
  using _listener = cache.onChange(({ key, after }) =>
    changes.push(`${key} ${after === undefined ? 'gone' : 'there'}`),
  );
  members.behindAt = first;
  members.endWatch();
  await new Promise((resolve) => setImmediate(resolve));
  await cache.waitFor(await putObject(store, '/registry/pods/default/c', podObject('c')));
  expect(changes).toEqual(['default/c there']);
});

test('a relist is fully applied before any listener is notified', async () => {
  await using store = memoryStore(realWorld);
  const members = new Members(store);
  await using cache = openObjectCache({ store: members.store, world });
  await cache.waitFor(await putObject(store, '/registry/pods/default/old', podObject('old')));
  const settings = { kind: 'ConfigMap', metadata: { name: 'settings', namespace: 'default', uid: 'c' } };
  members.isDeaf = true;
  // The pod must never be seen without it.
  await putObject(store, '/registry/configmaps/default/settings', settings);
  await putObject(store, '/registry/pods/default/a', podObject('a'));
  const last = await putObject(store, '/registry/configmaps/default/settings', { ...settings, data: { a: 'b' } });
  const found: boolean[] = [];
  using _listener = cache.onChange(() => found.push(cache.of('configmaps').get('default/settings') !== undefined));
  members.endWatch();
  await cache.waitFor(last);
  expect(found).toEqual([true, true]);
});
