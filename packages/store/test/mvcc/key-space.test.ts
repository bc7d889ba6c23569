import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { type Operation, prefixRange, revision as revisionOf, type TxnRequest } from '../../src/index.ts';
import { clockResetCause } from '../../src/mvcc/history-breaks.ts';
import { KeySpace } from '../../src/mvcc/key-space.ts';
import { PastView } from '../../src/mvcc/past-view.ts';
import { checkTxn } from '../../src/request-validation.ts';
import type { Transaction } from '../../src/store.ts';

const names = ['a', 'b', 'c', 'd'];
const name = fc.constantFrom(...names);
const operation: fc.Arbitrary<Operation> = fc.oneof(
  fc.record({ kind: fc.constant('put' as const), key: name, value: fc.uint8Array({ maxLength: 3 }) }),
  fc.record({ kind: fc.constant('delete' as const), from: name }),
  fc.record({ kind: fc.constant('delete' as const), from: name, to: name }),
);
const request: fc.Arbitrary<TxnRequest> = fc.record({
  compare: fc.array(
    fc.record({
      key: name,
      target: fc.constant('version' as const),
      is: fc.constantFrom('=' as const, '<' as const, '>' as const, '!=' as const),
      version: fc.nat(3),
    }),
    { maxLength: 2 },
  ),
  success: fc.array(operation, { maxLength: 4 }),
  failure: fc.array(operation, { maxLength: 2 }),
});

test('every past state can be derived from the current state and the later transactions', async () => {
  await fc.assert(
    fc.property(fc.array(request, { maxLength: 40 }), (requests) => {
      const space = new KeySpace();
      const transactions: Transaction[] = [];
      const pictures = new Map([[space.revision as number, contentOf(space)]]);
      for (const each of requests.filter(legal)) {
        const { transaction } = space.apply(each, 0);
        if (transaction !== undefined) transactions.push(transaction);
        pictures.set(space.revision, contentOf(space));
      }
      for (const [at, expected] of pictures) {
        const view = new PastView(prefixRange(''));
        view.add(transactions.filter((transaction) => transaction.revision > at));
        expect(view.over(space.present)).toEqual(expected);
      }
    }),
  );
});

test('the state hash depends on the content, not on the order of changes', async () => {
  await fc.assert(
    fc.property(fc.array(request, { maxLength: 30 }), (requests) => {
      const space = new KeySpace();
      for (const each of requests.filter(legal)) space.apply(each, 0);
      const copy = new KeySpace();
      const kvs = contentOf(space).toReversed();
      const { revision, compactRevision, wallMs, createdMs, stateHash } = space;
      copy.restore({ revision, compactRevision, wallMs, createdMs, kvs });
      expect(copy.stateHash).toBe(stateHash);
      if (kvs.length === 0) return;
      copy.restore({ revision, compactRevision, wallMs, createdMs, kvs: kvs.slice(1) });
      expect(copy.stateHash).not.toBe(stateHash);
    }),
  );
});

test("time never goes back along the history, whatever the proposers' clocks show", () => {
  const space = new KeySpace();
  const put = { compare: [], success: [{ kind: 'put', key: 'a', value: new Uint8Array(0) } as const] };
  const walls = [1000, 5000, 2000, 6000].map((wallMs) => space.apply(put, wallMs).transaction?.wallMs);
  expect(walls).toEqual([1000, 5000, 5000, 6000]);
});

const write: TxnRequest = { compare: [], success: [{ kind: 'put', key: 'a', value: new Uint8Array(10) }] };

test.each([
  ['=', [2]],
  ['!=', [1, 3]],
  ['<', [3]],
  ['>', [1]],
] as const)('version 2 is %s %j, and all comparisons must hold for the first branch', (is, expected) => {
  const space = new KeySpace();
  for (const wallMs of [1, 2]) space.apply(write, wallMs);
  const passing = [1, 2, 3].filter((version) => {
    const compare = [
      { key: 'a', target: 'version', is, version },
      { key: 'missing', target: 'version', is: '=', version: 0 },
    ] as const;
    return space.apply({ compare, success: [{ kind: 'range', from: 'a' }] }, 3).response.responses.length === 1;
  });
  expect([passing, space.revision]).toEqual([expected, 3]);
});

test('the history records each gap, and each reset that moves its time back', () => {
  const space = new KeySpace();
  space.begin(5000);
  for (const wallMs of [4000, 4000, 6000, 3000]) space.apply({ ...write, cause: clockResetCause }, wallMs);
  for (const to of [10, 20]) {
    space.skipThrough(revisionOf(to));
    space.apply(write, 0);
  }
  expect(space.wallMs).toBe(3000);
  expect(space.breaks).toEqual({
    clockResets: [2, 5],
    gaps: [
      { from: 6, to: 10 },
      { from: 12, to: 20 },
    ],
  });
});

test('the size of a transaction includes the new and the previous value', () => {
  const space = new KeySpace();
  const requests: TxnRequest[] = [write, write, { compare: [], success: [{ kind: 'delete', from: 'a' }] }];
  expect(requests.map((each) => space.apply(each, 0).transaction?.bytes)).toEqual([139, 149, 139]);
});

function contentOf(space: KeySpace): ReturnType<typeof space.present.slice> {
  return space.present.slice(prefixRange(''), Number.POSITIVE_INFINITY);
}

function legal(each: TxnRequest): boolean {
  try {
    checkTxn(each);
    return true;
  } catch {
    return false;
  }
}
