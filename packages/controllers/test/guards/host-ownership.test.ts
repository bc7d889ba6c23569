import { PersistentMap } from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import type { View } from '../../src/controller.ts';
import {
  changedHosts,
  type HostClaimant,
  hostClaims,
  hostClaimsName,
  hostOwners,
  recordedOwners,
} from '../../src/routes/inputs/host-claims.ts';
import { coveringPatterns, ingressWildcardOf, intersection } from '../../src/routes/inputs/host-patterns.ts';

const [host, wildcard] = ['www.example.com', '*.example.com'];

function routes(namespace: string, name: string, ...sharedWith: string[]): HostClaimant {
  return { namespace, parts: [{ host: name, isRouted: true }], sharedWith: new Set(sharedWith) };
}

function certifies(namespace: string, name: string): HostClaimant {
  return { ...routes(namespace, name), parts: [{ host: name, isRouted: false }] };
}

function claimsOf(claimants: readonly HostClaimant[], recorded = {}) {
  return hostClaims(PersistentMap.from(Object.fromEntries(hostOwners(recorded, claimants))));
}

test('a host stays with its recorded owner while that names it, and otherwise goes to the first claimant', () => {
  const claimants = [certifies('shop', host), routes('bank', host)];
  expect(claimsOf(claimants, { [host]: 'bank' }).record).toEqual({ [host]: 'bank' });
  expect(claimsOf(claimants, { [host]: 'gone' }).record).toEqual({ [host]: 'shop' });
});

test.each([
  [[], false],
  [['other'], false],
  [['bank'], true],
  [['*'], true],
])('a wildcard that is shared with %j is open to the namespace bank: %s', (guests, isOpen) => {
  const claims = claimsOf([routes('shop', wildcard, ...guests), routes('bank', wildcard, 'bank')]);
  expect([claims.mayUse('bank', wildcard), claims.isFreeFor('bank', host)]).toEqual([isOpen, isOpen]);
  expect([claims.owns('shop', wildcard), claims.owns('bank', wildcard)]).toEqual([true, false]);
  expect([claims.mayUse('shop', wildcard), claims.mayUse('shop', host)]).toEqual([true, false]);
});

test('a wildcard that only names a certificate keeps no host from another namespace', () => {
  const certificate = certifies('shop', wildcard);
  expect(claimsOf([certificate]).ownerOf(wildcard)).toBe('shop');
  expect(claimsOf([certificate]).isFreeFor('bank', host)).toBe(true);
  expect(claimsOf([certificate, routes('bank', wildcard)], { '_.example.com': 'shop' }).ownerOf(wildcard)).toBe('bank');
});

test('added, changed and removed entries of the record count as changed hosts', () => {
  const changed = changedHosts({ same: 'a', moved: 'a', '_.removed': 'a' }, { same: 'a', moved: 'b', added: 'a' });
  expect(changed).toEqual(['moved', 'added', '*.removed']);
});

test('the recorded owners of a host are its own and that of its wildcard', () => {
  const cluster = new FakeCluster();
  const data = { [host]: 'shop', '_.example.com': 'bank', 'example.com': 'other' };
  cluster.create('configmaps', { metadata: { namespace: 'kube-system', name: hostClaimsName }, data });
  expect([...recordedOwners(cluster as View, [host, 'constructor'])]).toEqual(['shop', 'bank']);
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
