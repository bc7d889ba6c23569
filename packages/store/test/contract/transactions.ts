import { expect } from 'vitest';
import { requestLimits, revision, type TxnRequest } from '../../src/index.ts';
import { bytes, type ContractCase, expectError, type Scope, text } from './subject.ts';

export const transactions: readonly ContractCase[] = [
  {
    title: 'all changes of a transaction share one revision',
    async run(scope) {
      const { revision: at } = await scope.txn(scope.putting('a', '1'), scope.putting('b', '1'));
      expect(await scope.get('a')).toMatchObject({ modRevision: at });
      expect(await scope.get('b')).toMatchObject({ modRevision: at });
      expect(await scope.put('a', '2')).toBeGreaterThan(at);
    },
  },
  {
    title: 'a put returns the previous value, and a deletion the deleted values',
    async run(scope) {
      await scope.txn(scope.putting('a', '1'), scope.putting('b', '2'));
      const put = await scope.txn(scope.putting('a', '3'));
      expect(put.responses.map(format)).toEqual(['put 1']);
      const deleted = await scope.txn({ kind: 'delete', from: scope.key(''), to: scope.key('~') });
      expect(deleted.responses.map(format)).toEqual(['delete 3,2']);
      expect((await scope.txn(scope.putting('a', '4'))).responses.map(format)).toEqual(['put nothing']);
    },
  },
  {
    title: 'a deletion of nothing and a transaction of reads change no revision',
    async run(scope) {
      const last = await scope.put('a', '1');
      const nothing = await scope.txn({ kind: 'delete', from: scope.key('no such key') });
      expect(nothing).toMatchObject({ revision: last, responses: [{ kind: 'delete', previous: [] }] });
      const read = await scope.txn({ kind: 'range', from: scope.key('a') });
      expect(read).toMatchObject({ revision: last, succeeded: true });
      expect(read.responses.map(format)).toEqual(['range 1']);
      expect((await scope.txn()).revision).toBe(last);
    },
  },
  {
    title: 'a transaction may consist of the maximum number of deletions',
    async run(scope) {
      const names = Array.from({ length: requestLimits.operations }, (_, i) => `k${i}`);
      const deletions = names.map((name) => ({ kind: 'delete', from: scope.key(name) }) as const);
      const last = await scope.txn(scope.putting('other', '1'), scope.putting('k7', '1'), scope.putting('k99', '2'));
      const deleted = await scope.txn(...deletions);
      expect(deleted.responses.map(format).filter((answer) => answer !== 'delete ')).toEqual(['delete 1', 'delete 2']);
      expect(deleted.revision).toBeGreaterThan(last.revision);
      expect(await scope.all()).toEqual(['other=1']);
      expect((await scope.txn(...deletions)).revision).toBe(deleted.revision);
    },
  },
  {
    title: 'a read inside a transaction sees what the transaction did before it',
    async run(scope) {
      await scope.txn(scope.putting('a', '1'), scope.putting('b', '1'));
      const answer = await scope.txn(
        scope.putting('a', '2'),
        { kind: 'delete', from: scope.key('b') },
        { kind: 'range', from: scope.key(''), to: scope.key('~') },
      );
      expect(answer.responses.map(format).at(-1)).toBe('range 2');
    },
  },
  {
    title: 'comparisons choose the branch',
    async run(scope) {
      const created = await scope.put('a', '1');
      const changed = await scope.put('a', '2');
      const key = scope.key('a');
      const holding: TxnRequest['compare'] = [
        { key, target: 'mod', is: '=', revision: changed },
        { key, target: 'mod', is: '!=', revision: created },
        { key, target: 'create', is: '<', revision: changed },
        { key, target: 'mod', is: '>', revision: created },
        { key, target: 'version', is: '=', version: 2 },
        { key: scope.key('none'), target: 'create', is: '=', revision: revision(0) },
        { key: scope.key('none'), target: 'version', is: '=', version: 0 },
      ];
      expect(await branch(scope, holding)).toBe('success');
      for (const compare of [
        { key, target: 'mod', is: '=', revision: created } as const,
        { key, target: 'version', is: '>', version: 2 } as const,
        { key: scope.key('none'), target: 'mod', is: '>', revision: revision(0) } as const,
      ]) {
        expect(await branch(scope, [...holding, compare])).toBe('failure');
      }
    },
  },
  {
    title: 'a failed comparison without a failure branch changes nothing',
    async run(scope) {
      const last = await scope.put('a', '1');
      const answer = await scope.store.txn({
        compare: [{ key: scope.key('a'), target: 'version', is: '=', version: 7 }],
        success: [scope.putting('a', '2')],
      });
      expect(answer).toEqual({ succeeded: false, revision: last, responses: [] });
      expect(await scope.all()).toEqual(['a=1']);
    },
  },
  {
    title: 'exactly one of many writers that expect the same version succeeds',
    async run(scope) {
      await scope.put('a', '0');
      const attempts = Array.from({ length: 16 }, (_, writer) =>
        (writer % 2 === 0 ? scope.store : scope.other).txn({
          compare: [{ key: scope.key('a'), target: 'version', is: '=', version: 1 }],
          success: [scope.putting('a', `writer ${writer}`)],
          failure: [{ kind: 'range', from: scope.key('a') }],
        }),
      );
      const answers = await Promise.all(attempts);
      expect(answers.filter((answer) => answer.succeeded)).toHaveLength(1);
      const losers = answers.filter((answer) => !answer.succeeded);
      const seen = new Set(losers.flatMap((answer) => answer.responses.map(format)));
      expect([...seen]).toEqual([`range ${text((await scope.get('a'))?.value ?? bytes(''))}`]);
    },
  },
  {
    title: 'a key may be changed once per transaction',
    async run(scope) {
      await expectError('invalid', scope.txn(scope.putting('a', '1'), scope.putting('a', '2')));
      const range = { kind: 'delete', from: scope.key(''), to: scope.key('~') } as const;
      await expectError('invalid', scope.txn(scope.putting('a', '1'), range));
      await scope.txn(range, { kind: 'delete', from: scope.key('a') });
      expect(await scope.all()).toEqual([]);
    },
  },
  {
    title: 'an oversized transaction is rejected and changes nothing',
    async run(scope) {
      const value = new Uint8Array(requestLimits.txnBytes + 1);
      await expectError('too-large', scope.txn({ kind: 'put', key: scope.key('a'), value }));
      const many = Array.from({ length: requestLimits.operations + 1 }, (_, i) => scope.putting(`k${i}`, ''));
      await expectError('too-large', scope.txn(...many));
      expect(await scope.all()).toEqual([]);
    },
  },
  {
    title: 'binary and empty values are stored unchanged',
    async run(scope) {
      const value = Uint8Array.from({ length: 256 }, (_, i) => i);
      await scope.txn({ kind: 'put', key: scope.key('a'), value }, scope.putting('b', ''));
      expect((await scope.get('a'))?.value).toEqual(value);
      expect((await scope.get('b'))?.value).toEqual(new Uint8Array(0));
    },
  },
];

async function branch(scope: Scope, compare: TxnRequest['compare']): Promise<string> {
  const answer = await scope.store.txn({ compare, success: [] });
  return answer.succeeded ? 'success' : 'failure';
}

function format(response: Awaited<ReturnType<Scope['txn']>>['responses'][number]): string {
  if (response.kind === 'put')
    return `put ${response.previous === undefined ? 'nothing' : text(response.previous.value)}`;
  const kvs = response.kind === 'range' ? response.kvs : response.previous;
  return `${response.kind} ${kvs.map((kv) => text(kv.value)).join(',')}`;
}
