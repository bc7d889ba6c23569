import { resources } from '@berth/api';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../test/support/controllers/fake-cluster.ts';
import { pod, replicaSet } from '../../../test/support/controllers/fixtures.ts';
import { claimDependents } from '../src/claim.ts';

test.each([
  ['nothing', { orphan: 'web', own: 'web', stray: undefined }],
  ['the owner', { orphan: undefined, own: 'web', stray: 'web' }],
  ['each pod', { orphan: undefined, own: 'web', stray: 'web' }],
])(
  'an owner adopts matching objects and releases others, unless either is being deleted: %s is',
  (deleted, expected) => {
    const cluster = new FakeCluster();
    const finalizers = ['example.com/hold'];
    const ownedBy = (name: string) => {
      const set = { ...replicaSet(name, 1), metadata: { name, namespace: 'default', finalizers } };
      const { uid } = cluster.create('replicasets.apps', set).metadata;
      return [{ apiVersion: 'apps/v1', kind: 'ReplicaSet', name, uid, controller: true }];
    };
    const [web, other] = [ownedBy('web'), ownedBy('other')];
    for (const [name, app, ownerReferences] of [
      ['own', 'web', web],
      ['stray', 'db', web],
      ['orphan', 'web', []],
      ['stranger', 'db', []],
      ['taken', 'web', other],
    ] as const) {
      cluster.create('pods', pod(name, { metadata: { labels: { app }, ownerReferences, finalizers } }));
      if (deleted === 'each pod') cluster.delete('pods', `default/${name}`);
    }
    if (deleted === 'the owner') cluster.delete('replicasets.apps', 'default/web');
    const owner = cluster.at('replicasets.apps', 'default/web');
    cluster.apply(claimDependents(cluster, owner, resources.pods, { matchLabels: { app: 'web' } }));
    const owners = cluster.all('pods').map(({ metadata }) => [metadata.name, metadata.ownerReferences?.[0]?.name]);
    expect(Object.fromEntries(owners)).toEqual({ ...expected, stranger: undefined, taken: 'other' });
  },
);
