import type { Endpoint, EndpointSlice, Stored } from '@berth/api';
import { expect, test } from 'vitest';
import { packSlices } from '../../src/endpoints/slice-packing.ts';

const some = (name: string, count: number): Endpoint[] =>
  Array.from({ length: count }, (_, at) => ({ addresses: [`${name}${at}`] }));
const slice = (name: string, endpoints: readonly Endpoint[]) =>
  ({ metadata: { name }, endpoints }) as Stored<EndpointSlice>;

type Sizes = Readonly<Record<string, number>>;

/** Slices are named as the endpoints that they hold; `n` are new ones. */
test.each<[string, Sizes, Sizes, readonly string[]]>([
  ['nothing changes', { a: 100, b: 3 }, { a: 100, b: 3 }, []],
  ['a slice holds at most 100 endpoints', {}, { n: 201 }, ['new 100', 'new 100', 'new 1']],
  ['no empty slice is created after a full one', {}, { n: 100 }, ['new 100']],
  [
    'new endpoints go to the fullest slice with capacity for all of them',
    { a: 10, b: 95, c: 96 },
    { a: 10, b: 95, c: 96, n: 5 },
    ['b 100'],
  ],
  ['one new slice is better than two changed ones', { a: 97, b: 97 }, { a: 97, b: 97, n: 5 }, ['new 5']],
  ['a slice that must be updated anyway is filled first', { a: 90, b: 10 }, { a: 90, b: 9, n: 5 }, ['b 14']],
  [
    'of the slices that must be updated, the fullest is filled first',
    { a: 10, b: 99 },
    { a: 9, b: 98, n: 5 },
    ['a 12', 'b 100'],
  ],
  ['excess endpoints of an overfull slice move to a new slice', { a: 101 }, { a: 101 }, ['new 1', 'a 100']],
  ['a slice that becomes empty is deleted', { a: 1, b: 1 }, { b: 1 }, ['no a']],
  ['without endpoints the first slice stays', { b: 1, a: 1 }, {}, ['a 0', 'no b']],
  ['without endpoints or slices, an empty slice is created', {}, {}, ['new 0']],
  ['a stale slice is rewritten with the same endpoints', { a: 1, stale: 2 }, { a: 1, stale: 2 }, ['stale 2']],
])('%s', (_rule, before, desired, writes) => {
  const { create, remove, update } = packSlices(
    Object.entries(desired).flatMap(([name, count]) => some(name, count)),
    Object.entries(before).map(([name, count]) => slice(name, some(name, count))),
    ({ metadata }) => metadata.name === 'stale',
  );
  expect([
    ...create.map(({ length }) => `new ${length}`),
    ...update.map((each) => `${each.slice.metadata.name} ${each.endpoints.length}`),
    ...remove.map(({ metadata }) => `no ${metadata.name}`),
  ]).toEqual(writes);
});

test('new endpoints are written once each, in one order however they are listed', () => {
  const endpoints = some('n', 150);
  const { create } = packSlices(endpoints.toReversed(), [], () => false);
  expect(create.flat().flatMap(({ addresses }) => addresses)).toEqual(
    endpoints.flatMap(({ addresses }) => addresses).sort(),
  );
});

test('pods with one address are two endpoints, and one that is in two slices stays in the first', () => {
  const endpoints = ['u1', 'u2'].map((uid) => ({ addresses: ['10.0.0.1'], targetRef: { uid } }));
  const second = slice('b', endpoints.slice(1));
  expect(packSlices(endpoints, [slice('a', endpoints), second], () => false)).toEqual({
    create: [],
    update: [],
    remove: [second],
  });
});
