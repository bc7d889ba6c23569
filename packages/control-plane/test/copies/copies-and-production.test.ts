import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { disposableAnnotation, localVolumeDriver, resources, snapshotOfLabel } from '@berth/api';
import type { Backup } from '@berth/api/backup';
import { snapshotResources, withCloneRecord } from '@berth/api/volume-copy';
import { temporaryDirectory } from '@berth/testing';
import { VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { FakeCluster } from '../../../../test/support/controllers/fake-cluster.ts';
import { copyNamespaceObject } from '../../../../test/support/copy-namespace.ts';
import { contentFiles, type SavedObjects } from '../../src/backup/backup-catalog.ts';
import type { BackupContext } from '../../src/backup/backup-context.ts';
import { saveObjects } from '../../src/backup/saved-objects.ts';
import { reclaimSnapshots } from '../../src/stacks/snapshot-expiry.ts';

const { contents, snapshots } = snapshotResources;

function clusterWithCopy(): FakeCluster {
  const cluster = new FakeCluster();
  cluster.create('namespaces', { metadata: { name: 'default' } });
  cluster.create('namespaces', { ...copyNamespaceObject(), status: { phase: 'Active' } });
  return cluster;
}

test('a backup has neither the namespace of a copy, nor the StackCopy, nor what that owns', async () => {
  const cache = clusterWithCopy();
  const { configMaps, stackCopies } = resources;
  cache.create(stackCopies.resource, { metadata: { namespace: 'default', name: 'shop-1' }, spec: {} });
  const ownerReferences = [{ kind: 'StackCopy', name: 'shop-1', uid: 'copy-uid' }];
  cache.create(configMaps.resource, { metadata: { namespace: 'default', name: 'owned', ownerReferences } });
  cache.create(configMaps.resource, { metadata: { namespace: 'default', name: 'settings' } });
  const all = [configMaps, stackCopies];
  const kinds = { all, of: (name: string) => all.find(({ resource }) => resource === name) };
  const context = {
    dependencies: { cache, registry: { kinds } },
    temporaryDirectory: () => temporaryDirectory('backup'),
  };
  const save = (namespace: string) =>
    saveObjects(context as unknown as BackupContext, { metadata: { namespace }, spec: {} } as Backup);
  await using ofCopy = await save('copy-1');
  expect(ofCopy.namespaces).toEqual({});
  await using ofSource = await save('default');
  const text = await readFile(join(ofSource.directory, contentFiles.objects('default')), 'utf8');
  expect((JSON.parse(text) as SavedObjects).objects.map(({ metadata }) => metadata.name)).toEqual(['settings']);
});

test('a node that is short of space keeps the snapshot of a release until its copy is erased', async () => {
  const cluster = clusterWithCopy();
  const task = { kind: 'clone', directory: '.snapshot-1' } as const;
  cluster.create(
    contents,
    withCloneRecord(
      { apiVersion: 'snapshot.storage.k8s.io/v1', kind: 'VolumeSnapshotContent', metadata: { name: 'content' } },
      { id: '1', nodeName: 'n1', task },
    ),
  );
  cluster.create(snapshots, {
    metadata: { namespace: 'default', name: 'release', labels: { [snapshotOfLabel]: 'shop' } },
    status: { boundVolumeSnapshotContentName: 'content' },
  });
  cluster.create('pods', { metadata: { namespace: 'copy-1', name: 'db' }, spec: { nodeName: 'n1', containers: [] } });
  const csi = { driver: localVolumeDriver, volumeHandle: 'pv', volumeAttributes: { node: 'n1' } };
  cluster.create('persistentvolumes', {
    metadata: { name: 'pv', annotations: { [disposableAnnotation]: '1' } },
    spec: { csi, claimRef: { namespace: 'copy-1', uid: '1' } },
  });
  const world = new VirtualWorld({ seed: 1 });
  let deletions = 0;
  const report = { kind: 'Mount', type: 'xfs', hasReflinks: true, totalBytes: 100, freeBytes: 1 };
  const options = {
    ...{
      cache: Object.assign(cluster, { onChange: () => new DisposableStack() }),
      world,
      log: { warn: () => undefined },
    },
    registry: { kinds: { of: () => undefined }, delete: async () => deletions++ },
    reports: { get: () => ({ report }), onChange: () => new DisposableStack() },
  };
  await using _task = reclaimSnapshots(options as never, {} as never);
  await world.runFor(30_000);
  cluster.editStatus('pods', 'copy-1/db', { phase: 'Failed' });
  cluster.editStatus('namespaces', 'copy-1', { phase: 'Terminating' });
  await world.runFor(30_000);
  expect(deletions).toBe(0);
  cluster.edit('persistentvolumes', 'pv', () => ({ spec: {} }));
  await world.runFor(10_000);
  expect(deletions).toBeGreaterThan(0);
});
