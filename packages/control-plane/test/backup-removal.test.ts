import { formatTime, resources, safeBackupsAnnotation } from '@berth/api';
import { clusterBackupNamespace } from '@berth/api/backup';
import type { Snapshot } from '@berth/restic';
import { expect, test } from 'vitest';
import { entriesOf } from '../src/backup/backup-catalog.ts';
import type { BackupContext, ObjectWriter } from '../src/backup/backup-context.ts';
import { backupsInUse, removeBackups } from '../src/backup/backup-removal.ts';
import type { OpenedTarget } from '../src/backup/opened-target.ts';

const dayMs = 86_400_000;
const nowMs = 100 * dayMs;

/** A repository in memory. It has one snapshot for each UID, with an age in days. */
function repositoryWith(ages: Readonly<Record<string, number>>) {
  const repository = {
    access: { url: '' },
    failure: undefined as Error | undefined,
    stored: Object.entries(ages).map(
      ([uid, days]): Snapshot => ({
        id: uid,
        timeMs: nowMs - days * dayMs,
        tags: uid === 'foreign' ? {} : { uid, backup: uid, started: '0' },
      }),
    ),
    snapshots: async () => repository.stored,
    read: async () => JSON.stringify({ version: 1, volumes: [{ namespace: 'shop' }] }),
    async remove(ids: readonly string[]) {
      if (repository.failure !== undefined) throw repository.failure;
      repository.stored = repository.stored.filter(({ id }) => !ids.includes(id));
    },
  };
  return repository;
}

function cacheWith(kind: object, objects: readonly object[]): BackupContext['dependencies']['cache'] {
  return { of: (asked: object) => ({ list: () => (asked === kind ? objects : []) }) } as never;
}

function scene(more: readonly object[] = []) {
  const catalog = repositoryWith({ removed: 1, other: 30 });
  const volumes = repositoryWith({
    removed: 1,
    other: 30,
    running: 30,
    foreign: 30,
    young: 7,
    abandoned: 8,
    failed: 1,
  });
  const phases = {
    removed: 'Completed',
    other: 'Completed',
    running: 'Running',
    failed: 'Failed',
    abandoned: 'Completed',
  };
  const backups = Object.entries(phases).map(([uid, phase]) => ({ metadata: { uid }, spec: {}, status: { phase } }));
  const claims: object[] = [];
  const objects = new Map<object, readonly object[]>([
    [resources.backups, [...backups, ...more]],
    [resources.persistentVolumeClaims, claims],
  ]);
  const context = {
    dependencies: {
      cache: { of: (kind: object) => ({ list: () => objects.get(kind) ?? [] }) },
      world: { clock: { wallMs: () => nowMs } },
    },
    exclusively: (_url: string, work: () => unknown) => work(),
  } as unknown as BackupContext;
  const deleted: string[] = [];
  const annotated: object[] = [];
  const writer: Pick<ObjectWriter, 'annotate' | 'delete'> = {
    annotate: async (_kind, _object, values) => void annotated.push(values),
    delete: async (_kind, { metadata }) => void deleted.push(metadata.uid),
  };
  const entries = async () => entriesOf(catalog.stored, 'default');
  const list = async () => ({ entries: await entries(), owners: [{ epoch: 0 }] });
  const target = { catalog, entries, list, volumes: () => volumes } as unknown as OpenedTarget;
  const remove = async (count = 1) =>
    removeBackups(context, writer as ObjectWriter, target, (await entries()).slice(0, count));
  return { annotated, catalog, claims, deleted, remove, volumes, copies: () => volumes.stored.map(({ id }) => id) };
}

test.each([
  ['an old backup that stays in the target', 'other'],
  ['a backup that has been running for weeks', 'running'],
  ['a snapshot that Berth did not make', 'foreign'],
  ['an unknown backup that may still be running', 'young'],
])('the removal of a backup keeps the data of %s', async (_what, uid) => {
  const { copies, remove } = scene();
  await remove();
  expect(copies()).toContain(uid);
});

test('the removal of a backup deletes its object and data, and the data of failed and abandoned backups', async () => {
  const { catalog, copies, deleted, remove } = scene();
  await remove();
  expect([catalog.stored.map(({ id }) => id), deleted]).toEqual([['other'], ['removed']]);
  expect(copies()).toEqual(['other', 'running', 'foreign', 'young']);
});

test('a backup that cannot be removed from the catalog keeps its object and its data', async () => {
  const { catalog, copies, deleted, remove } = scene();
  catalog.failure = new Error('locked');
  await expect(remove()).rejects.toThrow('locked');
  expect([copies().length, deleted]).toEqual([7, []]);
});

test('a backup is in use while a claim waits for its data', () => {
  const texts = ['id', 'target', 'backup', 'namespace', 'snapshot', 'directory', 'replaces', 'signature'];
  const source = { ...Object.fromEntries(texts.map((key) => [key, ''])), bytes: 1, backupUid: 'needed' };
  const claim = { metadata: { annotations: { 'berth.dev/restore-from': JSON.stringify(source) } } };
  expect([...backupsInUse(cacheWith(resources.persistentVolumeClaims, [claim, { metadata: {} }]))]).toEqual(['needed']);
});

test('a Restore needs its backup also while it waits for its turn', () => {
  const texts = ['id', 'target', 'backup', 'namespace', 'snapshot', 'directory', 'replaces', 'signature'];
  const restores = ['Pending', 'Completed'].map((phase) => {
    const source = JSON.stringify({ ...Object.fromEntries(texts.map((key) => [key, ''])), bytes: 1, backupUid: phase });
    return { spec: { claims: [{ source }] }, status: { phase } };
  });
  expect([...backupsInUse(cacheWith(resources.restores, restores))]).toEqual(['Pending']);
});

test('a failure to remove the data is reported', async () => {
  const { remove, volumes } = scene();
  volumes.failure = new Error('locked');
  await expect(remove()).rejects.toThrow('locked');
});

test('the catalog is not pruned if there is nothing to remove', async () => {
  const { catalog, remove } = scene();
  catalog.failure = new Error('locked');
  await expect(remove(0)).resolves.toBeUndefined();
});

test.each([
  ['shop', 'Namespace', 'Running', 'Storing', true],
  ['kube-system', 'Cluster', 'Running', 'Opening', true],
  ['shop', 'Namespace', 'Running', 'Expiring', false],
  ['shop', 'Namespace', 'Completed', undefined, false],
  ['other', 'Namespace', 'Running', 'Storing', false],
])(
  'a backup in %s (%s, %s, %s) keeps images that no stored backup names: %s',
  async (namespace, scope, phase, step, isKept) => {
    const { catalog, copies, remove, volumes } = scene([
      { metadata: { namespace }, spec: { scope }, status: { phase, step } },
      { metadata: { namespace }, spec: {} },
    ]);
    catalog.stored.push({
      id: 'new',
      timeMs: nowMs,
      tags: { uid: 'new', backup: 'new', started: '1', 'image.shared': '' },
    });
    catalog.read = async () => JSON.stringify({ version: 1, volumes: [], images: [{ namespace: 'shop' }] });
    volumes.stored = ['shared', 'unnamed'].map((id) => ({ id, timeMs: 0, tags: { image: id } }));
    await remove();
    expect(copies()).toEqual(isKept ? ['shared', 'unnamed'] : ['shared']);
  },
);

test('a backup is in use while a workload waits for an image from it', () => {
  const images = ['Degraded', 'Unused'].map((state) => ({
    placement: { state },
    copies: { backup: { backupUid: state } },
  }));
  expect([...backupsInUse(cacheWith(resources.loadedImages, images))]).toEqual(['Degraded']);
});

test.each<[string, object, object | undefined]>([
  ['its namespace', { namespace: 'shop' }, { '/srv': formatTime(5_000) }],
  ['the cluster', { namespace: clusterBackupNamespace, scope: 'Cluster' }, { '/srv': formatTime(5_000) }],
  ['another namespace', { namespace: 'bank' }, undefined],
  ['another time', { namespace: 'shop', started: '2000' }, undefined],
])('a claim counts a removed backup no longer, if it was its own: a backup of %s', async (_title, tags, left) => {
  const { annotated, catalog, claims, remove } = scene();
  const times = JSON.stringify({ '.': formatTime(1_000), '/srv': formatTime(5_000) });
  claims.push({ metadata: { namespace: 'shop', annotations: { [safeBackupsAnnotation]: times } } });
  catalog.stored = catalog.stored.map((each) => ({
    ...each,
    tags: { ...each.tags, ...(each.id === 'removed' ? { started: '1000', ...tags } : { namespace: 'shop' }) },
  }));
  await remove(2);
  expect(annotated).toEqual(left ? [{ [safeBackupsAnnotation]: JSON.stringify(left) }] : []);
});
