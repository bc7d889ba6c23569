import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { missingClaims, retentionWrites } from '../../src/stateful-set/stateful-claims.ts';
import { deleted, GivenCluster } from '../support/given-cluster.ts';

function setWith(policy: object) {
  const cluster = new GivenCluster();
  const volumeClaimTemplates = [{ metadata: { name: 'data', annotations: { a: 'b' }, labels: { c: 'd' } } }];
  cluster.create(resources.statefulSets.resource, {
    apiVersion: 'apps/v1',
    kind: 'StatefulSet',
    metadata: { namespace: 'default', name: 'db', uid: 'db' },
    spec: {
      persistentVolumeClaimRetentionPolicy: policy,
      selector: { matchLabels: { app: 'db' } },
      volumeClaimTemplates,
    },
  });
  const set = cluster.of(resources.statefulSets).get('default/db') ?? expect.unreachable();
  const claim = () => cluster.all('persistentvolumeclaims')[0]?.metadata;
  return { claim, cluster, set, owners: () => claim()?.ownerReferences?.map(({ uid }) => uid) ?? [] };
}

test.each([
  ['Retain', []],
  ['Delete', ['db']],
])('with the policy %s, a new claim has the owners %j', (whenDeleted, expected) => {
  const { claim, cluster, owners, set } = setWith({ whenDeleted });
  cluster.apply({ writes: missingClaims(set, 'db-0', {}, cluster) });
  expect([owners(), claim()?.annotations]).toEqual([expected, { a: 'b' }]);
  expect(claim()?.labels).toEqual({ c: 'd' });
});

const [withSet, withPod] = [{ whenDeleted: 'Delete' }, { whenScaled: 'Delete' }];
const references = {
  db: { kind: 'StatefulSet', name: 'db' },
  earlier: { kind: 'Pod', name: 'db-0' },
  job: { kind: 'Job', name: 'db-0' },
  other: { kind: 'Pod', name: 'other' },
};
const of = (...uids: (keyof typeof references)[]) => ({
  ownerReferences: uids.map((uid) => ({ ...references[uid], uid })),
});

test.each<[string, object, boolean, object, readonly string[]]>([
  ['a claim with another name gets no owner', withSet, true, { name: 'logs-db-0' }, []],
  ['a deleted claim gets no owner', withSet, true, { ...deleted, finalizers: ['kept'] }, []],
  ['a retained claim loses only its pod as an owner', {}, false, of('earlier', 'job', 'other'), ['job', 'other']],
  [
    'a claim goes with the current pod, and not with an earlier one',
    withPod,
    true,
    of('job', 'earlier'),
    ['job', 'db-0'],
  ],
  ['a claim follows the pod that was removed', withPod, false, of('job', 'earlier'), ['job', 'earlier']],
  ['a claim without a pod no longer goes with the set', withPod, false, of('db'), []],
  ['a claim of the set needs neither a pod nor labels', withSet, false, of('db'), ['db']],
])('after a scale-down, %s', (_rule, policy, hasPod, metadata, expected) => {
  const { cluster, owners, set } = setWith(policy);
  cluster.addVolume('data-db-0', { claim: { metadata } });
  if (hasPod) cluster.addPod('db-0');
  const use = { isSurplus: true, pod: cluster.of(resources.pods).get('default/db-0') };
  cluster.apply({ writes: retentionWrites(set, () => use, cluster) });
  expect([owners(), retentionWrites(set, () => use, cluster)]).toEqual([expected, []]);
});

test.each([
  [{}, 1],
  [withPod, 0],
])('a change of owners has an event unless the claim goes with its pod: %j', (policy, events) => {
  const { cluster, set } = setWith(policy);
  cluster.addVolume('data-db-0', { claim: { metadata: of('db') } });
  cluster.apply({ writes: retentionWrites(set, () => ({ isSurplus: true, pod: undefined }), cluster) });
  expect(cluster.events).toHaveLength(events);
});
