import { directoryCreatedAnnotation, localVolumeDriver } from '@berth/api';
import { restoringAnnotation } from '@berth/api/backup';
import { type CloneRecord, cloneRecordOf, snapshotResources, withCloneRecord } from '@berth/api/volume-copy';
import { expect, test } from 'vitest';
import { directoryReadBy } from '../../src/snapshot/clone-source.ts';
import { snapshotContentController } from '../../src/snapshot/content-controller.ts';
import type { Content } from '../../src/snapshot/snapshot-binding.ts';
import { deleted, GivenCluster, type GivenVolume, type Parts } from '../support/given-cluster.ts';

interface GivenContent extends Parts {
  readonly record?: object;
  readonly snapshotSource?: object;
  readonly isReleased?: boolean;
}

const { contents, snapshots } = snapshotResources;
const finalizer = 'snapshot.storage.kubernetes.io/volumesnapshotcontent-bound-protection';
const check = { kind: 'clone', directory: '.snapshot-1' };
const copyOf = (directory: string) => ({ task: { ...check, source: { directory } } });
const done = { outcome: { state: 'done', takenAtMs: 1 } };

/** The content `own` after one plan. Unless a content is released, it has a snapshot of the claim `data`. */
function planned(
  own: GivenContent,
  { afterMs = 0, other, volume }: { afterMs?: number; other?: GivenContent; volume?: GivenVolume } = {},
) {
  const cluster = new GivenCluster();
  cluster.addVolume('data', volume);
  cluster.editStatus('nodes', 'b', { conditions: [] });
  for (const [name, { isReleased, metadata, record, snapshotSource, spec }] of Object.entries({
    own,
    ...(other && { other }),
  })) {
    const volumeSnapshotRef = { namespace: 'default', name, uid: name };
    const content = {
      apiVersion: 'snapshot.storage.k8s.io/v1',
      kind: 'VolumeSnapshotContent',
      metadata: { name: `snapcontent-${name}`, finalizers: [finalizer, 'kept'], ...metadata },
      spec: { driver: localVolumeDriver, deletionPolicy: 'Delete', volumeSnapshotRef, ...spec },
    };
    cluster.create(
      contents,
      withCloneRecord(content, record && ({ id: '1', nodeName: 'a', task: check, ...record } as CloneRecord)),
    );
    if (!isReleased)
      cluster.create(snapshots, {
        metadata: volumeSnapshotRef,
        spec: { source: snapshotSource ?? { persistentVolumeClaimName: 'data' } },
      });
  }
  cluster.advance(afterMs);
  cluster.apply(snapshotContentController.reconcile(cluster, 'snapcontent-own', cluster.now));
  const content = cluster.get(contents, 'snapcontent-own') as Content;
  const { outcome, task } = cloneRecordOf(content) ?? {};
  return {
    finalizers: content.metadata.finalizers,
    task: outcome === undefined ? task?.kind : undefined,
    error: outcome?.state === 'failed' ? outcome.error : content.status?.error?.message,
  };
}

const handle = (snapshotHandle: string) => ({ spec: { source: { snapshotHandle } } });
const ending = { metadata: deleted, isReleased: true, record: done };
const shared = { ...ending, ...handle('a/.snapshot-1') };
const retained = { isReleased: true, spec: { deletionPolicy: 'Retain' } };
const restoring = { volume: { annotations: { [restoringAnnotation]: '{}' } } };

test.each<[string, boolean, ...Parameters<typeof planned>]>([
  ['its snapshot exists', false, { ...ending, isReleased: false }],
  ['it never had one', false, { metadata: deleted, isReleased: true }],
  ['the snapshot of another deleted content has it', false, shared, { other: { ...shared, isReleased: false } }],
  ['another content has another one', true, shared, { other: handle('a/.snapshot-2') }],
  ['neither it nor another content has a handle', true, ending, { other: {} }],
])('a deleted content removes its directory if %s: %s', (_title, isRemoved, ...given) => {
  expect(planned(...given).task).toBe(isRemoved ? 'remove-snapshot' : undefined);
});

test.each<[string, ...Parameters<typeof planned>]>([
  ['found /.snapshot-1', handle('/.snapshot-1')],
  ['found a/data', handle('a/data')],
  ['found a/.snapshot-1/..', handle('a/.snapshot-1/..')],
  ['no VolumeSnapshot names a claim', retained],
  ['names a claim for this content', { snapshotSource: { volumeSnapshotContentName: 'snapcontent-own' } }],
  ['claim data does not exist', {}, { volume: { claim: null } }],
  ['the VolumeSnapshot was deleted', { ...retained, record: copyOf('data') }],
  ['a restore of the source claim began', { record: copyOf('data') }, restoring],
  ['the source claim moved', { record: copyOf('earlier') }],
])('the node has no task after the error "%s"', (text, ...given) => {
  expect(planned(...given)).toMatchObject({ task: undefined, error: expect.stringContaining(text) });
});

test('a task shows an error only while its node is not ready', () => {
  expect(['a', 'b'].map((nodeName) => planned({ record: { nodeName } }).error)).toEqual([
    undefined,
    'node b is not ready',
  ]);
});

test('the finalizer is added beside others, and waits a minute for a removed node', () => {
  expect(planned({ metadata: { finalizers: ['kept'] } }).finalizers).toEqual(['kept', finalizer]);
  const lost = { ...ending, record: { ...done, nodeName: 'gone' } };
  expect(planned(lost, { afterMs: 59_999 }).finalizers).toContain(finalizer);
  expect(planned(lost, { afterMs: 60_000 }).finalizers).toEqual(['kept']);
});

test('a failed check is repeated after a minute', () => {
  const record = { outcome: { state: 'failed', failedAtMs: Date.parse(deleted.deletionTimestamp) } };
  expect([59_999, 60_000].map((afterMs) => planned({ record }, { afterMs }).task)).toEqual([undefined, 'clone']);
});

test('a finished copy does not keep its source', () => {
  expect(directoryReadBy({ ...copyOf('data'), ...done } as CloneRecord)).toBeUndefined();
});

test.each([
  ['StackCopy', true],
  ['StackRelease', undefined],
])('the node learns whether the snapshot of a %s is for a copy', (kind, isCopy) => {
  const cluster = new GivenCluster();
  cluster.connect('a');
  cluster.addVolume('data', { annotations: { [directoryCreatedAnnotation]: 'yes' } });
  const volumeSnapshotRef = { namespace: 'default', name: 'own', uid: 'own' };
  cluster.create(contents, {
    metadata: { name: 'snapcontent-own', finalizers: [finalizer] },
    spec: { driver: localVolumeDriver, deletionPolicy: 'Delete', volumeSnapshotRef },
  });
  cluster.create(snapshots, {
    metadata: { ...volumeSnapshotRef, ownerReferences: [{ kind, name: 'shop', uid: 'shop' }] },
    spec: { source: { persistentVolumeClaimName: 'data' } },
  });
  for (let round = 0; round < 2; round += 1)
    cluster.apply(snapshotContentController.reconcile(cluster, 'snapcontent-own', cluster.now));
  const task = cloneRecordOf(cluster.get(contents, 'snapcontent-own') as Content)?.task;
  expect(task?.kind === 'clone' && task.owner?.isCopy).toBe(isCopy);
});
