import { expect } from 'vitest';
import { prefixRange, type Revision } from '../../src/index.ts';
import { bytes, type ContractCase, expectError } from './subject.ts';

const linearizable = { kind: 'linearizable' } as const;

export const reads: readonly ContractCase[] = [
  {
    title: 'a key is read with its revisions and version',
    async run(scope) {
      const created = await scope.put('a', '1');
      const changed = await scope.put('a', '2');
      expect(await scope.get('a')).toEqual({
        key: scope.key('a'),
        value: bytes('2'),
        createRevision: created,
        modRevision: changed,
        version: 2,
      });
    },
  },
  {
    title: 'a key that is recreated after deletion gets a new create revision and version',
    async run(scope) {
      await scope.put('a', '1');
      await scope.put('a', '2');
      await scope.delete('a');
      const created = await scope.put('a', '3');
      expect(await scope.get('a')).toMatchObject({ createRevision: created, modRevision: created, version: 1 });
    },
  },
  {
    title: 'a range is ascending by bytes and excludes its end',
    async run(scope) {
      for (const name of ['b', 'a/1', 'a', 'c', 'a0', 'B']) await scope.put(name, name);
      expect(await scope.all()).toEqual(['B=B', 'a=a', 'a/1=a/1', 'a0=a0', 'b=b', 'c=c']);
      const answer = await scope.store.range({ from: scope.key('a'), to: scope.key('b'), consistency: linearizable });
      expect(answer.kvs.map((kv) => scope.show(kv))).toEqual(['a=a', 'a/1=a/1', 'a0=a0']);
      const empty = await scope.store.range({ from: scope.key('b'), to: scope.key('a'), consistency: linearizable });
      expect(empty.kvs).toEqual([]);
    },
  },
  {
    title: 'a limited range reports the total count and whether more keys follow',
    async run(scope) {
      for (const name of ['a', 'b', 'c']) await scope.put(name, name);
      const range = { ...prefixRange(scope.prefix), consistency: linearizable };
      expect(await scope.store.range({ ...range, limit: 2 })).toMatchObject({ count: 3, more: true });
      expect(await scope.store.range({ ...range, limit: 3 })).toMatchObject({ count: 3, more: false });
      expect(await scope.store.range({ ...range, limit: 0 })).toMatchObject({ count: 3, more: false });
      const first = await scope.store.range({ ...range, limit: 2 });
      expect(first.kvs.map((kv) => scope.show(kv))).toEqual(['a=a', 'b=b']);
    },
  },
  {
    title: 'a range can return only keys or only the count',
    async run(scope) {
      const last = await scope.put('a', 'long value');
      const range = { ...prefixRange(scope.prefix), consistency: linearizable };
      expect(await scope.store.range({ ...range, keysOnly: true })).toMatchObject({
        kvs: [{ key: scope.key('a'), value: new Uint8Array(0), modRevision: last, version: 1 }],
        count: 1,
      });
      expect(await scope.store.range({ ...range, countOnly: true })).toMatchObject({ kvs: [], count: 1, more: false });
    },
  },
  {
    title: 'a range at an old revision shows the state of that moment',
    async run(scope) {
      await scope.put('a', '1');
      const both = await scope.put('b', '1');
      await scope.put('a', '2');
      await scope.delete('b');
      const later = await scope.put('c', '1');
      expect(await scope.all(both)).toEqual(['a=1', 'b=1']);
      expect(await scope.all(later)).toEqual(['a=2', 'c=1']);
      const page = await scope.store.range({
        ...prefixRange(scope.prefix),
        revision: both,
        limit: 1,
        consistency: linearizable,
      });
      expect(page).toMatchObject({ count: 2, more: true });
      expect(page.kvs.map((kv) => scope.show(kv))).toEqual(['a=1']);
    },
  },
  {
    title: 'a future revision is rejected',
    async run(scope) {
      const last = await scope.put('a', '1');
      await expectError('future-revision', scope.all((last + 1000) as Revision));
    },
  },
  {
    title: 'a linearizable read on any server sees what was acknowledged before',
    async run(scope) {
      for (let round = 0; round < 10; round++) {
        await scope.put('a', String(round));
        expect(await scope.all(undefined, scope.other)).toEqual([`a=${round}`]);
      }
    },
  },
  {
    title: 'a read of at least a revision waits for it',
    async run(scope) {
      const last = await scope.put('a', '1');
      const answer = await scope.other.range({
        from: scope.key('a'),
        consistency: { kind: 'atLeast', revision: last },
      });
      expect(answer.revision).toBeGreaterThanOrEqual(last);
      expect(answer.kvs.map((kv) => scope.show(kv))).toEqual(['a=1']);
      const next = scope.other.range({
        from: scope.key('a'),
        consistency: { kind: 'atLeast', revision: (last + 1) as Revision },
      });
      await scope.put('a', '2');
      expect((await next).kvs.map((kv) => scope.show(kv))).toEqual(['a=2']);
    },
  },
  {
    title: 'invalid keys and ranges are rejected',
    async run(scope) {
      await expectError('invalid', scope.store.range({ from: '', consistency: linearizable }));
      await expectError('invalid', scope.store.range({ from: 'ä', consistency: linearizable }));
      await expectError('invalid', scope.store.range({ from: 'a', limit: -1, consistency: linearizable }));
      await expectError('invalid', scope.store.range({ from: 'k'.repeat(1025), consistency: linearizable }));
    },
  },
];
