import { expect, test } from 'vitest';
import { earlierVersions, oneOffHolders, plannedWrites, writesAfterRestore } from '../../src/volume/delivery-rules.ts';

const release = (id: string, files: object, more = {}) =>
  ({ id, files, image: id, untracked: [], replaces: {}, ...more }) as never;
const write = (name: string, version: string, replaces: string[], more = {}) => ({
  ...{ name, version, replaces, isForced: false, stored: '' },
  ...more,
});
const first = release('1', { a: '1', b: '1' });
const second = release('2', { a: '2', b: '1' }, { replaces: { a: ['1'] } });

test('only the reviewed step from the recorded version is forced', () => {
  expect(plannedWrites(second, first)).toEqual([write('a', '2', ['1', '1'], { isForced: true, stored: '1' })]);
  expect(plannedWrites(second, undefined)).toEqual([write('a', '2', ['1'])]);
  expect(plannedWrites(first, second)).toEqual([write('a', '1', ['2'], { stored: '2' })]);
});

test('a delivery that another service has made is not repeated', () => {
  expect(plannedWrites(second, second)).toEqual([]);
});

test('a checkout on the node is written only to undo a delivery, and its files have no image', () => {
  const direct = (id: string) => release(id, { a: id, b: '1' }, { image: undefined });
  expect([plannedWrites(direct('1'), undefined), plannedWrites(direct('1'), direct('2'))]).toEqual([[], []]);
  expect(plannedWrites(direct('1'), second)).toEqual([write('a', '1', ['2'], { stored: '2' })]);
  expect(plannedWrites(second, direct('1'))).toEqual([write('a', '2', ['1', '1'], { isForced: true })]);
});

test('an untracked file is replaced, but never removed', () => {
  const record = release('0', { a: '0', b: '1', tracked: '0', other: '0' }, { untracked: ['a', 'other'] });
  expect(plannedWrites(first, record).map(({ name }) => name)).toEqual(['a', 'tracked']);
  expect(plannedWrites(release('3', {}, { replaces: { a: ['1'] } }), undefined)).toEqual([write('a', '', ['1'])]);
});

const recorded = (id: string, files: object, more = {}) => release(id, files, { earlier: [], ...more });

test('a restore replaces only the versions of releases, and a refill replaces all', () => {
  const earlier = [
    ['a', '0'],
    ['gone', '0'],
  ];
  const after = (isRefill: boolean) =>
    writesAfterRestore(second, recorded('2', { a: '2', b: '1' }, { earlier, restore: { isRefill } }));
  const writes = (isForced: boolean) => [
    write('a', '2', ['', '0'], { isForced }),
    write('b', '1', [''], { isForced }),
    write('gone', '', ['', '0']),
  ];
  expect([after(false), after(true)]).toEqual([writes(false), writes(true)]);
});

test('a deploy that follows a restore also replaces the versions that it has reviewed', () => {
  const next = release('2', { a: '2' }, { replaces: { a: ['own'], old: ['own'] } });
  expect(writesAfterRestore(next, recorded('1', { a: '1' }))).toEqual([
    write('a', '2', ['', '1', 'own']),
    write('old', '', ['', 'own']),
  ]);
});

test('a record remembers the newest replaced versions, except those of an untracked file that is gone', () => {
  const record = recorded('0', { a: '0', b: '1', tracked: '0', other: '0' }, { untracked: ['a', 'other'] });
  expect(earlierVersions(first, record)).toEqual([
    ['a', '0'],
    ['tracked', '0'],
  ]);
  expect(earlierVersions(first, undefined)).toEqual([]);
  const earlier = Array.from({ length: 10_000 }, (_, index) => ['b', `${index}`]);
  const kept = earlierVersions(first, recorded('0', { a: '0' }, { earlier }));
  expect([kept.length, kept[0], kept.at(-1)]).toEqual([10_000, ['b', '1'], ['a', '0']]);
});

test('files are left to one-off services only while no other service has them', () => {
  const migrate = { id: '2', isOneOff: true };
  const holders = (users: object) => oneOffHolders(release('2', {}, { users })).map(([name]) => name);
  expect(holders({ migrate, web: { id: '1' } })).toEqual(['migrate']);
  expect(holders({ migrate, web: { id: '2' } })).toEqual([]);
});
