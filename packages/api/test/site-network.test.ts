import { expect, test } from 'vitest';
import type { PeerStatus } from '../src/entry/overlay.ts';
import { areNodesSites, type SiteMember, sitePaths } from '../src/index.ts';

const members = (...lost: readonly string[]): readonly SiteMember[] =>
  ['a1', 'a2', 'b1', 'b2'].map((name) => ({ name, site: name.charAt(0), isReady: !lost.includes(name) }));
const up = (node: string, roundTripMs: number): PeerStatus => ({
  ...{ node, path: 'wireguard', encrypted: true },
  ...{ reachable: true, roundTripMs, lossRatio: 0 },
});
const down = (node: string): PeerStatus => ({
  node,
  path: 'wireguard',
  encrypted: true,
  reachable: false,
  note: 'why',
});
const fromA1 = (...peers: readonly PeerStatus[]) => [{ name: 'a1', peers }];

test('both directions between two sites are one path with the median round trip', () => {
  const reports = [...fromA1(up('a2', 0.2), up('b1', 10), up('b2', 90)), { name: 'b1', peers: [up('a1', 12)] }];
  expect(sitePaths(members(), reports)).toEqual([
    {
      sites: ['a', 'b'],
      state: 'direct',
      measured: 3,
      unreachable: 0,
      roundTripMs: 12,
      lossRatio: 0,
      relays: [],
      encrypted: true,
    },
  ]);
});

test.each([
  ['relayed', [up('b1', 1), { ...up('b2', 9), path: 'relay', relay: 'c1' }], { relays: ['c1'] }],
  ['degraded', [up('b1', 1), down('b2')], { unreachable: 1, note: 'why' }],
  ['down', [down('b1'), down('b2')], { unreachable: 2 }],
  ['unmeasured', [{ node: 'b1', path: 'plain', encrypted: false }], { encrypted: false, measured: 0 }],
] as const)('a path is %s', (state, peers, details) => {
  expect(sitePaths(members(), fromA1(...peers))).toMatchObject([{ state, ...details }]);
});

test('one failed node does not degrade the paths of its site, but a failed site has its paths down', () => {
  expect(sitePaths(members('b2'), fromA1(up('b1', 1), down('b2')))).toMatchObject([{ state: 'direct' }]);
  expect(sitePaths(members('b1', 'b2'), fromA1(down('b1'), down('b2')))).toMatchObject([{ state: 'down' }]);
});

test('nodes are sites only in a small cluster without zones', () => {
  expect([['', ''], ['', 'a'], Array.from({ length: 25 }, () => '')].map(areNodesSites)).toEqual([true, false, false]);
});
