import { PersistentMap } from '@berth/api';
import { expect, test } from 'vitest';
import {
  changedHosts,
  type HostClaim,
  type HostRecord,
  hasForeignWildcard,
  hasRight,
  hostOwners,
  hostRecord,
  isFreeFor,
  recordedOwners,
} from '../../src/routes/inputs/host-claims.ts';
import { coveringPatterns, ingressWildcardOf, intersection } from '../../src/routes/inputs/host-patterns.ts';
import { hostRefusals } from '../../src/routes/table/host-refusals.ts';

const [host, wildcard] = ['www.example.com', '*.example.com'];

const claiming =
  (by: HostClaim['by']) =>
  (namespace: string, name: string, ...guests: string[]): HostClaim => ({
    namespace,
    host: name,
    by,
    sharedWith: new Set(guests),
  });
const [routes, lists, listens] = [claiming('rule'), claiming('tls'), claiming('listener')];

function ownersOf(claims: readonly HostClaim[], recorded: Partial<HostRecord> = {}) {
  return PersistentMap.from(Object.fromEntries(hostOwners({ ingress: {}, listener: {}, ...recorded }, claims)));
}

test.each([
  [{ ingress: { [host]: 'gone' } }, { ingress: { [host]: 'shop' }, listener: {} }],
  [{ ingress: { [host]: 'bank' } }, { ingress: { [host]: 'bank' }, listener: {} }],
  [{ ingress: { [host]: 'edge' } }, { ingress: {}, listener: { [host]: 'edge' } }],
  [
    { ingress: { [host]: 'bank' }, listener: { [host]: 'edge' } },
    { ingress: {}, listener: { [host]: 'edge' } },
  ],
])('a host stays with its recorded owner while that names it, and otherwise goes to the first: %j', (before, after) => {
  expect(hostRecord(ownersOf([lists('shop', host), routes('bank', host), listens('edge', host)], before))).toEqual(
    after,
  );
});

test('a rule gets a free wildcard before a TLS entry does, but not a recorded one', () => {
  const claims = [lists('shop', wildcard), routes('bank', wildcard)];
  expect(ownersOf(claims).get(wildcard)?.namespace).toBe('bank');
  expect(ownersOf(claims, { ingress: { '_.example.com': 'shop' } }).get(wildcard)?.namespace).toBe('shop');
});

test.each([
  [wildcard, 'other', 'shop', 'takeNameBelow route certify'],
  [wildcard, 'other', 'bank', ''],
  [wildcard, '*', 'bank', 'takeNameBelow'],
  [wildcard, 'bank', 'bank', 'takeNameBelow route'],
  [wildcard, '*', 'kube-system', 'takeNameBelow route certify'],
  ['*', '*', 'bank', 'takeNameBelow route certify'],
  [host, '*', 'bank', 'takeNameBelow route certify'],
  [host, 'other', 'bank', ''],
])('if shop shares %s with %s, %s has the rights "%s"', (name, guest, namespace, expected) => {
  const owners = ownersOf([routes('shop', name, guest), lists('shop', name, 'blog'), routes('bank', name, 'bank')]);
  const rights = ['takeNameBelow', 'route', 'certify'] as const;
  expect(rights.filter((right) => hasRight(owners, namespace, right, name)).join(' ')).toBe(expected);
  expect([hasRight(owners, namespace, 'route', 'free.test'), isFreeFor(owners, namespace, name)]).toEqual([
    false,
    false,
  ]);
});

test.each([
  [routes('shop', wildcard), false],
  [lists('shop', wildcard), true],
  [listens('shop', wildcard), true],
  [{ ...listens('shop', wildcard), orders: true }, false],
  [{ ...lists('kube-system', wildcard), orders: true }, true],
])('below the wildcard %j, another namespace gets a name: %s', (claim, gets) => {
  expect(ownersOf([routes('bank', host), claim], { ingress: { '_.example.com': claim.namespace } }).has(host)).toBe(
    gets,
  );
});

test.each([
  [host, [routes('bank', '*')], false],
  [host, [lists('shop', host), routes('bank', wildcard)], true],
  [host, [listens('shop', host), lists('bank', wildcard)], false],
  [host, [listens('shop', host), lists('bank', wildcard, 'blog')], true],
  [host, [listens('shop', host), routes('shop', wildcard), routes('bank', '*')], false],
  [host, [listens('shop', host), lists('shop', wildcard, 'blog'), routes('bank', '*')], true],
  [wildcard, [lists('shop', wildcard), routes('bank', '*')], false],
  [wildcard, [routes('shop', wildcard), routes('bank', '*')], true],
  [wildcard, [listens('shop', wildcard), routes('bank', '*')], true],
])("%s with the claims %j must be kept from another namespace's wildcard: %s", (name, claims, expected) => {
  expect(hasForeignWildcard(ownersOf(claims), name)).toBe(expected);
});

test('ACME and public DNS refuse foreign and reserved hosts, and ACME a wildcard that covers a foreign one', () => {
  const [reserved, other] = ['sites.example.com', 'a.example.com'];
  const refusals = (owner: string, ...guests: string[]) =>
    hostRefusals(
      ownersOf([routes('bank', host, ...guests), ...[reserved, other, wildcard].map((name) => routes(owner, name))]),
      'example.com',
    );
  const [isForeign, isReserved, covers] = ['belongs', 'reserved', 'covers'].map((word) =>
    expect.stringContaining(word),
  );
  const names = [host, reserved, other, wildcard, 'example.org'];
  expect(names.map((name) => refusals('shop').refusal('shop', name))).toEqual([
    isForeign,
    isReserved,
    undefined,
    covers,
    isForeign,
  ]);
  expect(names.map((name) => refusals('shop').dnsRefusal('shop', name))).toEqual([
    isForeign,
    isReserved,
    undefined,
    undefined,
    undefined,
  ]);
  expect(refusals('shop', 'shop').refusal('shop', wildcard)).toBeUndefined();
  expect(refusals('kube-system').refusal('kube-system', wildcard)).toBeUndefined();
});

test('a changed owner concerns its host and, with public DNS, its wildcard; a changed zone concerns all', () => {
  const before = ownersOf([routes('shop', 'localhost')]);
  const after = before.with(ownersOf([routes('bank', host)]));
  const changed = (from?: string, to?: string) =>
    new Set(hostRefusals(after, to).changedHosts(hostRefusals(before, from)));
  expect([changed(), changed('test', 'test'), changed('test')]).toEqual(
    [[host], [host, wildcard], [host, 'localhost']].map((hosts) => new Set(hosts)),
  );
});

test('added, changed and removed entries of the record count as changed hosts', () => {
  const changed = changedHosts({ same: 'a', moved: 'a', '_.removed': 'a' }, { same: 'a', moved: 'b', added: 'a' });
  expect(changed).toEqual(['moved', 'added', '*.removed']);
});

test('the recorded owners of a host are its own and that of its wildcard', () => {
  const data = { [host]: 'shop', '_.example.com': 'bank', 'example.com': 'other' };
  expect(recordedOwners(data, [host, 'constructor']).map(({ namespace }) => namespace)).toEqual(['shop', 'bank']);
});

test('the wildcard of an Ingress stands for one label, and that of a Gateway for several', () => {
  expect([host, wildcard, 'localhost'].map(ingressWildcardOf)).toEqual([wildcard, undefined, undefined]);
  expect(coveringPatterns(host)).toEqual([host, wildcard, '*.com', '*']);
});

test.each([
  [host, [], [host]],
  [host, [host], [host]],
  [host, [wildcard], [host]],
  [host, [`a.${host}`], []],
  [wildcard, [host, 'example.com', 'example.org'], [host]],
])('a listener for %s serves a route for %j at %j', (listener, route, served) => {
  expect(intersection(listener, route)).toEqual(served);
});
