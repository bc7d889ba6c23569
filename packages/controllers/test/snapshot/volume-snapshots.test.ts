import { localVolumeDriver as driver, snapshotRoles, volumeTasks, withSnapshotFinding } from '@berth/api';
import type { TaskReport } from '@berth/api/backup';
import { cloneRecordOf, snapshotGroup, snapshotResources } from '@berth/api/volume-copy';
import { beforeEach, expect, test } from 'vitest';
import { Loops } from '../../../../test/support/controllers/loops.ts';
import { objectKey } from '../../src/object-key.ts';
import { cloneTaskSources } from '../../src/snapshot/clone-tasks.ts';
import { snapshotContentController } from '../../src/snapshot/content-controller.ts';
import { contentNameOf } from '../../src/snapshot/snapshot-binding.ts';
import { snapshotController } from '../../src/snapshot/snapshot-controller.ts';
import { claim, storageClass, VolumeCluster, volume } from '../support/claims.ts';

const { classes, contents, snapshots } = snapshotResources;
const [claims, volumes] = ['persistentvolumeclaims', 'persistentvolumes'];
const fromSnapshot = { dataSource: { apiGroup: snapshotGroup, kind: 'VolumeSnapshot', name: 's' } };
const fromClaim = { dataSource: { kind: 'PersistentVolumeClaim', name: 'data' } };
const csi = { driver, volumeHandle: 'dir', volumeAttributes: { node: 'n1' } };
const node = { kind: 'Node', metadata: { name: 'n1' }, status: { conditions: [{ type: 'Ready', status: 'True' }] } };
let cluster: VolumeCluster;
let loops: readonly Loops[];

beforeEach(() => {
  cluster = new VolumeCluster();
  loops = [cluster.loops, new Loops(cluster, [snapshotController, snapshotContentController])];
  cluster.have(
    node,
    storageClass('local', { provisioner: driver, volumeBindingMode: 'WaitForFirstConsumer', reclaimPolicy: 'Retain' }),
    volume('v', { csi }, { annotations: { 'folder.berth.dev/made': 'yes' } }),
    claim('data'),
  );
});

function settle(): void {
  for (const each of [...loops, ...loops]) {
    cluster.advance(2_000);
    each.wakeDue();
    each.settle();
  }
  expect(loops.flatMap((each) => each.resyncWrites())).toEqual([]);
}

function tasks() {
  settle();
  return cloneTaskSources
    .flatMap((source) => cluster.list(source.kind.resource).flatMap(source.tasks))
    .map(({ task }) => task);
}

/** The node ends all its tasks. */
function finish(report: TaskReport = { state: 'done' }): void {
  settle();
  for (const source of cloneTaskSources)
    for (const object of cluster.list(source.kind.resource))
      for (const { id } of source.tasks(object))
        cluster.edit(
          source.kind.resource,
          objectKey(object),
          () => source.withReports(object, 'n1', new Map([[id, report]]), cluster.now.wallMs) ?? {},
        );
  settle();
}

function snapshot(spec: object = {}, metadata: object = {}): string {
  const source = { persistentVolumeClaimName: 'data' };
  cluster.create(snapshots, { metadata: { name: 's', namespace: 'default', ...metadata }, spec: { source, ...spec } });
  return contentNameOf(cluster.get(snapshots, 'default/s') as never);
}

const copy = (spec: object, metadata: object = {}) =>
  cluster.create(claims, claim('copy', { storageClassName: 'local', ...spec }, metadata));
const status = (key = 'default/s') => cluster.at(snapshots, key).status;
const failure = (text: string) => ({ readyToUse: false, error: { message: expect.stringContaining(text) } });

test('a claim is bound only when it is filled, and its snapshot is removed only after that', () => {
  cluster.have(volume('free', { storageClassName: 'local' }));
  snapshot();
  const { uid } = copy(fromSnapshot).metadata;
  const [first] = tasks();
  expect(first).toMatchObject({ source: { directory: 'dir', pauseSeconds: 5 } });
  expect(status()).toMatchObject({ readyToUse: false });
  expect(cluster.why('copy')).toContain('not ready to use');
  finish();
  expect(status()).toMatchObject({ readyToUse: true, restoreSize: '1Gi' });
  cluster.delete(snapshots, 'default/s');
  expect(tasks()).toMatchObject([{ kind: 'clone', source: { directory: first?.directory } }]);
  expect(cluster.claim('copy')).toBe('Pending');
  finish();
  expect(cluster.claim('copy')).toBe(`Bound pvc-${uid}`);
  expect(tasks()).toEqual([{ kind: 'remove-snapshot', directory: first?.directory }]);
  finish({ state: 'failed', error: 'no disk' });
  expect(cluster.all(contents)).toMatchObject([{ status: failure('no disk') }]);
  cluster.advance(60_000);
  finish();
  expect(cluster.all(contents)).toEqual([]);
});

test('a failure is reported and not repeated', () => {
  const [error, text] = ['files changed', 'node n1: files changed'];
  snapshot();
  copy(fromClaim);
  finish({ state: 'failed', error });
  cluster.advance(600_000);
  expect(tasks()).toEqual([]);
  expect(status()).toMatchObject(failure(text));
  expect([cluster.claim('copy'), cluster.why('copy')]).toEqual(['Pending', expect.stringContaining(text)]);
});

const readers = { snapshot: () => snapshot(), clone: () => copy(fromClaim) };
const endings = {
  'has finished': () => finish(),
  'has lost its node': () => cluster.editStatus('nodes', 'n1', { conditions: [] }),
  'is deleted': () =>
    cluster.all(snapshots).length > 0 ? cluster.delete(snapshots, 'default/s') : cluster.delete(claims, 'default/copy'),
};
for (const [reader, create] of Object.entries(readers))
  test.each(Object.entries(endings))(`a deleted claim stays until its ${reader} %s`, (_name, end) => {
    create();
    cluster.delete(claims, 'default/data');
    expect(tasks()).toHaveLength(1);
    expect(cluster.claim('data')).toBe('Terminating v');
    end();
    expect(tasks().filter(({ kind }) => kind === 'clone')).toEqual([]);
    expect(cluster.claim('data')).toBe('gone');
  });

test('an unfilled volume is deleted with its claim, but a filled one is retained', () => {
  const name = `pvc-${copy(fromClaim).metadata.uid}`;
  settle();
  cluster.delete(claims, 'default/copy');
  settle();
  expect(cluster.volume(name)).toBe('Terminating copy');
  expect(volumeTasks(cluster.get(volumes, name) as never)).toMatchObject([
    { task: { kind: 'remove', directory: name } },
  ]);
  const filled = `pvc-${copy(fromClaim).metadata.uid}`;
  finish();
  cluster.delete(claims, 'default/copy');
  settle();
  expect(cluster.volume(filled)).toBe('Released copy');
});

test('a copy fails if its source moves', () => {
  snapshot();
  copy(fromClaim);
  settle();
  cluster.edit(volumes, 'v', ({ spec }) => ({ spec: { ...spec, csi: { ...csi, volumeAttributes: { node: 'n2' } } } }));
  expect(tasks()).toEqual([]);
  expect(status()).toMatchObject(failure('moved to node n2'));
  expect(cluster.why('copy')).toContain('moved to node n2');
});

test('the snapshot of a removed node is checked when the node returns, and can be deleted without it', () => {
  snapshot();
  finish();
  cluster.delete('nodes', 'n1');
  settle();
  expect(status()).toMatchObject(failure('was removed'));
  copy(fromSnapshot);
  settle();
  expect(JSON.stringify(cluster.at(claims, 'default/copy').status)).toContain(
    'node n1, which stores the data, was removed',
  );
  cluster.delete(claims, 'default/copy');
  cluster.create('nodes', node);
  expect(tasks()).toEqual([{ kind: 'clone', directory: expect.any(String) }]);
  finish();
  expect(status()).toMatchObject({ readyToUse: true });
  cluster.delete('nodes', 'n1');
  cluster.delete(snapshots, 'default/s');
  settle();
  cluster.advance(60_000);
  settle();
  expect(cluster.all(contents)).toEqual([]);
});

test('a snapshot that its node has lost is not ready until the directory returns, and is not taken again', () => {
  const name = snapshot();
  const directory = tasks()[0]?.directory;
  const taskId = cloneRecordOf(cluster.at(contents, name))?.id ?? '';
  const lose = (nodeName: string) => {
    cluster.edit(contents, name, (content) => withSnapshotFinding(content, nodeName, { taskId }, cluster.now.wallMs));
    settle();
  };
  lose('n1');
  finish();
  lose('n2');
  const ready = status();
  expect(ready).toMatchObject({ readyToUse: true });
  lose('n1');
  expect(status()).toMatchObject(failure(`node n1 does not have the directory ${directory}`));
  cluster.advance(60_000);
  expect(tasks()).toEqual([{ kind: 'clone', directory }]);
  finish();
  lose('n1');
  expect(status()).toEqual(ready);
  cluster.edit(contents, name, ({ metadata }) => ({
    metadata: { ...metadata, finalizers: [...(metadata.finalizers ?? []), 'kept'] },
  }));
  cluster.delete(snapshots, 'default/s');
  finish();
  expect(snapshotRoles(cluster.at(contents, name))).toEqual([]);
});

test('a retained directory can be used again, and is not removed while another content has it', () => {
  cluster.create(classes, { metadata: { name: 'keep' }, driver, deletionPolicy: 'Retain' });
  const old = snapshot({ volumeSnapshotClassName: 'keep' });
  finish();
  cluster.delete(snapshots, 'default/s');
  expect(tasks()).toEqual([]);
  const source = { snapshotHandle: `n1/.snapshot-${cluster.at(contents, old).metadata.uid}` };
  const spec = { driver, deletionPolicy: 'Delete', source, volumeSnapshotRef: { namespace: 'default', name: 's' } };
  cluster.create(contents, { metadata: { name: 'again' }, spec });
  finish();
  snapshot({ source: { volumeSnapshotContentName: 'again' } });
  settle();
  expect(status()).toMatchObject({ readyToUse: true });
  cluster.delete(snapshots, 'default/s');
  expect(tasks()).toEqual([]);
  cluster.delete(contents, old);
  expect([tasks(), cluster.all(contents)]).toEqual([[], []]);
});

test("nothing that a team writes selects another namespace's data", () => {
  const name = snapshot();
  finish();
  const team = { namespace: 'team' };
  snapshot({ source: { volumeSnapshotContentName: name } }, team);
  cluster.editStatus(snapshots, 'team/s', { boundVolumeSnapshotContentName: name, readyToUse: true });
  copy(fromSnapshot, team);
  cluster.create(claims, claim('data', { volumeName: 'v' }, team));
  copy(fromClaim, { ...team, name: 'by-volume' });
  copy({ dataSourceRef: { ...fromClaim.dataSource, namespace: 'default' } }, { ...team, name: 'by-namespace' });
  expect(tasks()).toEqual([]);
  expect(status('team/s')).toMatchObject(failure('there is no VolumeSnapshotContent'));
  cluster.delete(snapshots, 'team/s');
  expect(tasks()).toEqual([]);
});

test.each([
  [{ ...fromClaim, resources: { requests: { storage: '1Mi' } } }, {}, 'at least the 1Gi'],
  [fromSnapshot, {}, 'does not exist'],
  [{ dataSourceRef: { apiGroup: 'example.com', kind: 'Seed', name: 'data' } }, {}, 'found Seed data'],
  [fromClaim, { annotations: { 'berth.dev/restore-from': 'x' } }, 'WaitForFirstConsumer'],
])('a claim with %j %j is not filled', (spec, metadata, text) => {
  copy(spec, metadata);
  expect([tasks(), cluster.why('copy')]).toEqual([[], expect.stringContaining(text)]);
});

test("another driver's objects are not changed", () => {
  cluster.have(volume('disk', { csi: { ...csi, driver: 'disk.example.com' } }), claim('disk'));
  snapshot({ source: { persistentVolumeClaimName: 'disk' } });
  const spec = { driver: 'disk.example.com', deletionPolicy: 'Delete', volumeSnapshotRef: { uid: 'gone' } };
  const content = cluster.create(contents, { metadata: { name: 'other' }, spec });
  settle();
  expect([status(), cluster.all(contents)]).toEqual([undefined, [content]]);
});

test('with another snapshot controller, Berth only fills the content', () => {
  const name = snapshot(
    {},
    { uid: 'u', finalizers: ['snapshot.storage.kubernetes.io/volumesnapshot-as-source-protection'] },
  );
  expect(tasks()).toEqual([]);
  const volumeSnapshotRef = { namespace: 'default', name: 's', uid: 'u' };
  cluster.create(contents, { metadata: { name }, spec: { driver, deletionPolicy: 'Delete', volumeSnapshotRef } });
  finish();
  expect([status(), cluster.at(contents, name).status]).toMatchObject([undefined, { readyToUse: true }]);
  cluster.delete(snapshots, 'default/s');
  finish();
  expect(cluster.all(contents)).toEqual([]);
});

test.each([
  ['{"data":[],"absent":[]}', 'claim absent does not exist'],
  ['{"data":["relative"]}', 'must have the form'],
])('a snapshot with the group %s is not taken', (group, reason) => {
  snapshot({}, { annotations: { 'berth.dev/snapshot-group': group } });
  expect(tasks()).toEqual([]);
  expect(status()).toMatchObject(failure(reason));
});

test('one task captures all claims of a group, and each host directory once', () => {
  const made = { annotations: { 'folder.berth.dev/made': 'yes' } };
  cluster.have(volume('w', { csi: { ...csi, volumeHandle: 'wal-dir' } }, made), claim('wal'));
  snapshot({}, { annotations: { 'berth.dev/snapshot-group': '{"data":["/srv/a"],"wal":["/srv/a"]}' } });
  expect(tasks()).toMatchObject([
    { source: { directory: 'dir' }, parts: [{ path: '/srv/a' }, { directory: 'wal-dir' }] },
  ]);
});
