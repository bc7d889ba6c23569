import { expect } from 'vitest';
import { prefixRange, revision } from '../../src/index.ts';
import { type ContractCase, Recorder } from './subject.ts';

export const watches: readonly ContractCase[] = [
  {
    title: 'a watch delivers puts and deletions with their previous values, once and in order',
    async run(scope) {
      using watch = scope.watch();
      await scope.put('a', '1');
      await scope.put('a', '2');
      await scope.delete('a');
      await scope.put('a', '3');
      expect((await watch.count(4)).received).toEqual(['a=1', 'a=2 (was 1)', '-a (was 2)', 'a=3']);
      expect(watch.revisions).toEqual(watch.revisions.toSorted((a, b) => a - b));
    },
  },
  {
    title: 'a watch from an old revision replays the history and then continues live',
    async run(scope) {
      await scope.put('a', 'before');
      const start = await scope.put('a', '0');
      for (let i = 1; i <= 20; i++) await scope.put('a', String(i));
      using watch = scope.watch({ startRevision: start });
      const writes = Array.from({ length: 20 }, (_, i) => scope.put('b', String(i)));
      await Promise.all(writes);
      await watch.count(41);
      expect(watch.received.slice(0, 3)).toEqual(['a=0 (was before)', 'a=1 (was 0)', 'a=2 (was 1)']);
      expect(watch.received).toHaveLength(41);
      expect(new Set(watch.revisions).size).toBe(41);
      expect(watch.revisions).toEqual(watch.revisions.toSorted((a, b) => a - b));
    },
  },
  {
    title: 'a watch without a start revision delivers only later changes',
    async run(scope) {
      await scope.put('a', '1');
      using watch = scope.watch();
      await scope.put('a', '2');
      expect((await watch.count(1)).received).toEqual(['a=2 (was 1)']);
    },
  },
  {
    title: 'a watch from a future revision waits for it',
    async run(scope) {
      const last = await scope.put('a', '1');
      using watch = scope.watch({ startRevision: revision(last + 2) });
      await scope.put('a', '2');
      await scope.put('a', '3');
      expect((await watch.count(1)).received).toEqual(['a=3 (was 2)']);
    },
  },
  {
    title: 'a transaction reaches a watch whole, restricted to its range',
    async run(scope) {
      const inside: string[][] = [];
      using _watch = scope.store.watch(prefixRange(scope.key('in/')), {
        events: (events) => {
          inside.push(events.map((event) => (event.kind === 'put' ? event.kv.key : event.key)));
          return true;
        },
        end: () => undefined,
      });
      using all = scope.watch();
      await scope.txn(scope.putting('in/1', 'x'), scope.putting('in/2', 'x'), scope.putting('out/1', 'x'));
      await scope.put('out/2', 'x');
      await scope.txn(scope.putting('in/3', 'x'), { kind: 'delete', from: scope.key('in/1') });
      await all.count(6);
      expect(inside).toEqual([
        [scope.key('in/1'), scope.key('in/2')],
        [scope.key('in/3'), scope.key('in/1')],
      ]);
    },
  },
  {
    title: 'a watch of one key receives only events of that key',
    async run(scope) {
      using watch = new Recorder(scope.store, { from: scope.key('a') }, scope.prefix.length);
      await scope.put('a', '1');
      await scope.put('a/b', '2');
      await scope.put('aa', '3');
      await scope.put('a', '4');
      expect((await watch.count(2)).received).toEqual(['a=1', 'a=4 (was 1)']);
    },
  },
  {
    title: 'two watches with the same start key and different end keys each receive their own range',
    async run(scope) {
      const to = (end: string) =>
        new Recorder(scope.store, { from: scope.key('a'), to: scope.key(end) }, scope.prefix.length);
      using near = to('b');
      using far = to('d');
      await scope.txn(scope.putting('a', '1'), scope.putting('c', '1'));
      await scope.put('c', '2');
      await scope.put('a', '2');
      expect((await far.count(4)).received).toEqual(['a=1', 'c=1', 'c=2 (was 1)', 'a=2 (was 1)']);
      expect((await near.count(2)).received).toEqual(['a=1', 'a=2 (was 1)']);
    },
  },
  {
    title: 'a watch on another server receives the same events',
    async run(scope) {
      const start = await scope.put('a', '1');
      using watch = scope.watch({ startRevision: start }, scope.other);
      await scope.put('b', '2');
      expect((await watch.count(2)).received).toEqual(['a=1', 'b=2']);
    },
  },
  {
    title: 'a full receiver loses its watch without affecting other watches',
    async run(scope) {
      let capacity = 2;
      using full = new Recorder(scope.store, prefixRange(scope.prefix), scope.prefix.length, () => capacity-- > 0);
      using watch = scope.watch();
      for (let i = 0; i < 5; i++) await scope.put('a', String(i));
      await full.until((recorder) => recorder.ended !== undefined);
      expect(full.ended).toEqual({ kind: 'slow' });
      expect(full.received).toEqual(['a=0', 'a=1 (was 0)']);
      expect((await watch.count(5)).ended).toBeUndefined();
    },
  },
  {
    title: 'a cancelled watch receives nothing',
    async run(scope) {
      const quiet = scope.watch();
      using watch = scope.watch();
      quiet[Symbol.dispose]();
      await scope.put('a', '1');
      await watch.count(1);
      expect(quiet.received).toEqual([]);
      expect(quiet.ended).toBeUndefined();
    },
  },
  {
    title: 'a bookmark reports the delivered revision, including changes outside the range',
    async run(scope) {
      using watch = scope.watch({ ...prefixRange(scope.key('in/')), bookmarkIntervalMs: 100 });
      await scope.put('in/a', '1');
      const elsewhere = await scope.put('out/b', '2');
      await watch.until((recorder) => recorder.bookmarks.some((at) => at >= elsewhere));
      expect(watch.received).toHaveLength(1);
    },
  },
];
