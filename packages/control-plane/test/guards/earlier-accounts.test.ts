import { resources } from '@berth/api';
import { storageKey } from '@berth/registry';
import type { KeyRange, KeyValue } from '@berth/store';
import { expect, test } from 'vitest';
import { revocations, validAccounts } from '../../src/recovery/earlier-accounts.ts';

const stateOf = (values: Readonly<Record<string, object>>) => (range: KeyRange) =>
  Object.entries(values)
    .filter(([key]) => key >= range.from && key < (range.to ?? ''))
    .map(([key, value]) => ({ key, value: Buffer.from(JSON.stringify(value)) }) as unknown as KeyValue);

test('the valid accounts are those of people without a revocation', () => {
  const names = [
    'user/bob',
    'admin/ann',
    'user/eve',
    'struck/user/eve',
    'node/one',
    'admin/berth-admin@s1',
    'later/kind',
  ];
  const state = stateOf(Object.fromEntries(names.map((name) => [`/berth/names/${name}`, {}])));
  expect(validAccounts(state)).toEqual(['admin/ann', 'user/bob']);
});

test('a revoked user loses the bindings that name nobody else', () => {
  const [bob, ann] = ['bob', 'ann'].map((name) => ({ kind: 'User', name }));
  const subjects = { own: [bob], shared: [bob, ann], group: [{ kind: 'Group', name: 'bob' }], empty: undefined };
  const keyOf = (name: string) => storageKey(resources.roleBindings, { namespace: 'shop', name });
  const bindings = Object.entries(subjects).map(([name, own]) => [
    keyOf(name),
    { metadata: { namespace: 'shop', name }, subjects: own },
  ]);
  expect(revocations(stateOf(Object.fromEntries(bindings)), ['user/bob', 'nobody'], 5)).toEqual([
    { kind: 'put', key: '/berth/names/struck/user/bob', value: Buffer.from('{"struckMs":5}') },
    { kind: 'delete', from: keyOf('own') },
  ]);
});
