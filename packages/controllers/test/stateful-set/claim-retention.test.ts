import type { ComparedObject } from '@berth/api/backup';
import { plainRestoration, type RestoreClient } from '@berth/client';
import { expect, test } from 'vitest';
import { namesOf } from '../../../../test/support/controllers/fixtures.ts';
import { SimulatedNodes, webSelector, webTemplate } from '../support/simulated-nodes.ts';

const sets = 'statefulsets.apps';
const claims = 'persistentvolumeclaims';
const key = 'default/web';

function start(policy: object) {
  const nodes = new SimulatedNodes(['a1']);
  nodes.create('statefulSets', {
    replicas: 2,
    selector: webSelector,
    template: webTemplate(),
    volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: {} }],
    persistentVolumeClaimRetentionPolicy: policy,
  });
  const { cluster } = nodes;
  return {
    nodes,
    cluster,
    edit(change: object, seconds = 5): void {
      cluster.edit(sets, key, ({ spec }) => ({ spec: { ...spec, ...change } }));
      nodes.pass(seconds);
    },
    claimsAfterDeletion(): readonly string[] {
      cluster.delete(sets, key);
      nodes.pass(5);
      return namesOf(cluster.all(claims));
    },
  };
}

test.each([
  { from: 'Delete', to: 'Retain', left: ['data-web-0', 'data-web-1'] },
  { from: 'Retain', to: 'Delete', left: [] },
])('whenDeleted changed from $from to $to holds for claims without a pod', ({ from, left, to }) => {
  const { claimsAfterDeletion, edit } = start({ whenDeleted: from });
  edit({ replicas: 0 });
  edit({ persistentVolumeClaimRetentionPolicy: { whenDeleted: to } });
  expect(claimsAfterDeletion()).toEqual(left);
});

test('whenScaled Delete removes the claims of a scale-down, but not those that an earlier one has left', () => {
  const { cluster, edit } = start({});
  edit({ replicas: 1 });
  edit({ persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete', whenDeleted: 'Delete' } });
  edit({ replicas: 0 });
  expect(namesOf(cluster.all(claims))).toEqual(['data-web-1']);
});

test('claims that only have a matching name, or another controller, are not deleted with the set', () => {
  const { claimsAfterDeletion, cluster, nodes } = start({ whenDeleted: 'Delete' });
  const ownerReferences = [{ apiVersion: 'example.com/v1', kind: 'Database', name: 'd', uid: 'd', controller: true }];
  cluster.create(claims, { metadata: { name: 'data-web-7', namespace: 'default' } });
  cluster.create(claims, {
    metadata: { name: 'data-web-8', namespace: 'default', labels: { app: 'web' }, ownerReferences },
  });
  nodes.pass(1);
  expect(cluster.at(claims, 'default/data-web-8').metadata.ownerReferences).toEqual(ownerReferences);
  expect(claimsAfterDeletion()).toEqual(['data-web-7', 'data-web-8']);
});

test('owners and labels as the previous release wrote them restart no pod', () => {
  const { cluster, nodes } = start({ whenDeleted: 'Delete' });
  const before = cluster.all('pods');
  for (const { metadata } of cluster.all('controllerrevisions.apps'))
    cluster.edit('controllerrevisions.apps', `default/${metadata.name}`, () => ({
      metadata: { ...metadata, labels: { app: 'web', 'controller-revision-hash': metadata.name } },
    }));
  const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'web', uid: cluster.at(sets, key).metadata.uid };
  cluster.edit(claims, 'default/data-web-0', ({ metadata }) => ({
    metadata: { ...metadata, ownerReferences: [owner] },
  }));
  nodes.pass(5);
  expect(cluster.all('pods')).toEqual(before);
  expect(cluster.at(claims, 'default/data-web-0').metadata.ownerReferences).toEqual([
    { ...owner, controller: true, blockOwnerDeletion: true },
  ]);
});

const shapes = [{ replicas: 1 }, { replicas: 3 }, { replicas: 2, ordinals: { start: 1 } }].flatMap((shape) =>
  ['Delete', 'Retain'].map((whenScaled) => ({
    ordinals: { start: 0 },
    ...shape,
    persistentVolumeClaimRetentionPolicy: { whenScaled },
  })),
);

test.each([undefined, 'Orphan', 'Background'] as const)(
  'no restore of a StatefulSet deletes a claim, whatever has changed since (deletion: %s)',
  async (propagation) => {
    for (const [saved, later] of shapes.flatMap((first) => shapes.map((second) => [first, second] as const))) {
      const { cluster, edit, nodes } = start({});
      const read = () => cluster.get(sets, key) as unknown as ComparedObject;
      const uids = () => cluster.all(claims).map(({ metadata }) => metadata.uid);
      edit(saved);
      const past = read();
      edit(later, 10);
      if (propagation) cluster.delete(sets, key, { propagation });
      nodes.pass(5);
      const before = uids();
      const client = { json: async () => ({ items: cluster.all('pods') }) } as unknown as RestoreClient;
      const { desired } = await plainRestoration(client, { path: '', past, present: read() });
      if (propagation) nodes.create('statefulSets', desired['spec'] as object);
      else edit(desired['spec'] as object, 10);
      expect(uids(), JSON.stringify({ saved, later })).toEqual(expect.arrayContaining(before));
    }
  },
);
