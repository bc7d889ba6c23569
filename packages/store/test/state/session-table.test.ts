import { expect, test } from 'vitest';
import { SessionTable } from '../../src/state/session-table.ts';

const result = { outcome: 'succeeded', revision: 7 } as const;

test('a command is new once, and its duplicates get the first result', () => {
  const table = new SessionTable();
  table.open(10);
  expect(table.lookup(10, 1)).toEqual({ kind: 'new' });
  table.record(10, 1, 11, result);
  expect(table.lookup(10, 1)).toEqual({ kind: 'repeated', result });
});

test('an acknowledged result is dropped, and its command is never applied again', () => {
  const table = new SessionTable();
  table.open(10);
  table.record(10, 1, 11, result);
  table.record(10, 3, 12, result);
  table.acknowledge(10, 3);
  expect(table.lookup(10, 1)).toEqual({ kind: 'acknowledged' });
  expect(table.lookup(10, 2)).toEqual({ kind: 'acknowledged' });
  expect(table.lookup(10, 3)).toEqual({ kind: 'repeated', result });
});

test('an unknown or evicted session is expired', () => {
  const table = new SessionTable();
  expect(table.lookup(10, 1)).toEqual({ kind: 'expired' });
  for (let index = 1; index <= 256; index++) table.open(index);
  table.record(1, 1, 300, result);
  table.open(301);
  expect(table.lookup(1, 1)).toEqual({ kind: 'repeated', result });
  expect(table.lookup(2, 1)).toEqual({ kind: 'expired' });
  expect(table.size).toBe(256);
});

test('the table is restored from its records', () => {
  const table = new SessionTable();
  table.open(10);
  table.open(11);
  table.record(10, 5, 20, { outcome: 'fenced', revision: 3 });
  table.acknowledge(10, 4);
  const copy = new SessionTable();
  for (const [id, record] of table.takeChanges()) if (record !== undefined) copy.restore(id, record);
  expect(copy.lookup(10, 5)).toEqual({ kind: 'repeated', result: { outcome: 'fenced', revision: 3 } });
  expect(copy.lookup(10, 3)).toEqual({ kind: 'acknowledged' });
  expect(copy.lookup(11, 1)).toEqual({ kind: 'new' });
  expect(table.takeChanges()).toEqual([]);
});

test('a late acknowledgement does not make an acknowledged command new again', () => {
  const table = new SessionTable();
  table.open(10);
  table.acknowledge(10, 3);
  table.takeChanges();
  for (const below of [3, 2]) table.acknowledge(10, below);
  expect([table.lookup(10, 2), table.takeChanges()]).toEqual([{ kind: 'acknowledged' }, []]);
});

test('the record of an evicted session is deleted, and nothing brings it back', () => {
  const table = new SessionTable();
  for (let index = 1; index <= 257; index++) table.open(index);
  table.acknowledge(1, 2);
  table.record(1, 2, 300, result);
  expect(table.takeChanges().filter(([, record]) => record === undefined)).toEqual([[1, undefined]]);
});
