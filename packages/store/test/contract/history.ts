import { until } from '@berth/testing';
import { expect } from 'vitest';
import { prefixRange, revision } from '../../src/index.ts';
import { type ContractCase, expectError } from './subject.ts';

const farFuture = 10_000;

export const history: readonly ContractCase[] = [
  {
    title: 'compaction drops old revisions and keeps current values',
    async run(scope) {
      const old = await scope.put('a', '1');
      const kept = await scope.put('a', '2');
      await scope.put('a', '3');
      await scope.put('b', '1');
      await scope.store.compact(kept);
      await expectError('compacted', scope.all(old));
      expect(await scope.all(kept)).toEqual(['a=2']);
      expect(await scope.all()).toEqual(['a=3', 'b=1']);
    },
  },
  {
    title: 'compaction is rejected for compacted and future revisions',
    async run(scope) {
      const first = await scope.put('a', '1');
      const second = await scope.put('a', '2');
      await scope.store.compact(second);
      await expectError('compacted', scope.store.compact(second));
      await expectError('compacted', scope.store.compact(first));
      await expectError('future-revision', scope.store.compact(revision(second + farFuture)));
    },
  },
  {
    title: 'a watch from a compacted revision ends and reports the compact revision',
    async run(scope) {
      const old = await scope.put('a', '1');
      await scope.put('a', '2');
      const kept = await scope.put('a', '3');
      await scope.store.compact(kept);
      using watch = scope.watch({ startRevision: old });
      await watch.until((recorder) => recorder.ended !== undefined);
      expect(watch.ended).toEqual({ kind: 'compacted', compactRevision: kept });
      expect(watch.received).toEqual([]);
    },
  },
  {
    title: 'a watch may start at the beginning of the retained history',
    async run(scope) {
      await scope.put('a', '1');
      const kept = await scope.put('a', '2');
      await scope.put('a', '3');
      await scope.store.compact(kept);
      using watch = scope.watch({ startRevision: revision(kept + 1) });
      await watch.count(1);
      expect(watch.received).toEqual(['a=3 (was 2)']);
    },
  },
  {
    title: 'a live watch is unaffected by compaction',
    async run(scope) {
      using watch = scope.watch();
      await scope.put('a', '1');
      await scope.store.compact(await scope.put('a', '2'));
      await scope.put('a', '3');
      expect((await watch.count(3)).received).toEqual(['a=1', 'a=2 (was 1)', 'a=3 (was 2)']);
      expect(watch.ended).toBeUndefined();
    },
  },
  {
    title: 'pages of a list stay in one revision while the keys change',
    async run(scope) {
      for (const name of ['a', 'b', 'c', 'd']) await scope.put(name, '1');
      const range = { ...prefixRange(scope.prefix), limit: 2, consistency: { kind: 'linearizable' } as const };
      const first = await scope.store.range(range);
      await scope.txn(scope.putting('c', '2'), { kind: 'delete', from: scope.key('d') }, scope.putting('e', '1'));
      const rest = await scope.store.range({ ...range, from: `${scope.key('b')}\u0001`, revision: first.revision });
      expect([...first.kvs, ...rest.kvs].map((kv) => scope.show(kv))).toEqual(['a=1', 'b=1', 'c=1', 'd=1']);
    },
  },
  {
    title: 'the history reports each change with its cause, time and previous value',
    async run(scope) {
      const first = await scope.put('a', '1');
      const cause = 'user:alice';
      await scope.store.txn({ compare: [], success: [scope.putting('a', '2'), scope.putting('b', '1')], cause });
      const last = await scope.delete('a');
      const received: string[] = [];
      for (let from = first; from <= last;) {
        const { transactions, through } = await scope.store.history({ from, limit: 1 });
        expect(transactions.length).toBeLessThanOrEqual(1);
        for (const { cause: by, events, revision: at } of transactions) {
          expect(await scope.store.revisionAt(transactions[0]?.wallMs ?? 0)).toBeGreaterThanOrEqual(at);
          received.push(`${by}: ${events.map((event) => scope.showEvent(event)).join(', ')}`);
        }
        from = revision(through + 1);
      }
      expect(received).toEqual([': a=1', 'user:alice: a=2 (was 1), b=1', ': -a (was 2)']);
      await expectError('future-revision', scope.store.history({ from: revision(last + farFuture) }));
      await scope.store.compact(last);
      await expectError('compacted', scope.store.history({ from: first }));
      expect((await scope.store.history({ from: last })).transactions[0]?.revision).toBe(last);
    },
  },
  {
    title: 'a past revision is found by its wall time',
    async run(scope) {
      const first = await scope.put('a', '1');
      const beforeMs = Date.now();
      await nextMillisecond(beforeMs);
      const second = await scope.put('a', '2');
      expect(await scope.store.revisionAt(beforeMs)).toBe(first);
      expect(await scope.store.revisionAt(Date.now() + 1000)).toBe(second);
      expect(await scope.store.revisionAt(1000)).toBeUndefined();
    },
  },
];

/** Waits for the clock to advance, so that two writes get different wall times however fast they are. */
async function nextMillisecond(afterMs: number): Promise<void> {
  await until(() => Date.now() > afterMs, 0);
}
