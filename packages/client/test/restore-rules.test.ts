import { hash } from 'node:crypto';
import { awaitedOwners, kinds, mergedOwners, seededUid, withOwnerUids } from '@berth/api';
import {
  type ComparedObject,
  configuresSource,
  copiedObject,
  isCustomResource,
  replicaWarnings,
  sourceReference,
} from '@berth/api/backup';
import { ApiFailure } from '@berth/api/basics';
import { expect, test } from 'vitest';
import { plainRestoration, type RestoreClient, restoreObstacle, writeRestoration } from '../src/index.ts';

const core = (kind: string, fields: object): ComparedObject => ({
  apiVersion: 'v1',
  kind,
  metadata: { name: 'shop', namespace: 'shop' },
  ...fields,
});
const custom = (fields: object) => core('Sync', { apiVersion: 'example.com/v1', ...fields });
const selector = { namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': 'shop' } } };

test('no built-in kind is taken for a custom resource', () => {
  expect(kinds.filter(isCustomResource).map(({ resource }) => resource)).toEqual([]);
  expect(isCustomResource({ apiVersion: 'autoscaling.k8s.io/v1' })).toBe(true);
});

test.each([
  ['spec.targetNamespace', custom({ spec: { targetNamespace: 'shop' } })],
  ['spec.watchNamespaces', custom({ spec: { watchNamespaces: 'bank, shop' } })],
  ['spec.namespaces', custom({ spec: { namespaces: { shop: {} } } })],
  ['spec.namespaceSelector.matchLabels.kubernetes.io/metadata.name', custom({ spec: selector })],
  ['spec.secret', custom({ spec: { secret: 'shop/key' } })],
  ['spec.patch', custom({ spec: { patch: 'metadata:\n  namespace: "shop"\n' } })],
  ['status.entries.0.id', custom({ status: { entries: [{ id: 'shop_web__Service' }] } })],
  ['spec.externalName', core('Service', { spec: { externalName: 'db.shop.svc.cluster.local' } })],
  [
    'data',
    core('ConfigMap', {
      data: Object.fromEntries([
        ['shop_web_apps_Deployment', ''],
        ['other', ''],
      ]),
    }),
  ],
  ['data', core('ConfigMap', { metadata: { name: 'app', labels: { 'kapp.k14s.io/is-app': '' } } })],
  ['data', core('Secret', { metadata: { name: 'sh.helm.release.v1.app.v1' } })],
])('%s refers to the source of a copy', (field, object) => {
  expect(sourceReference(object, 'shop')).toBe(field);
});

test.each([
  custom({ spec: { name: 'shop', database: 'shop_db', image: 'shop/web', secret: 'bank/key', size: 1, none: null } }),
  custom({ spec: { namespace: 'shop-2', patch: 'namespace: shop-2' } }),
  custom({ status: { names: ['db.shop.svc'] } }),
  core('NetworkPolicy', { spec: selector }),
  core('Pod', { spec: { args: ['shop/main.py'] }, status: { namespace: 'shop' } }),
  core('ConfigMap', { data: { namespace: 'shop' } }),
])('%j does not act on the source', (object) => {
  expect(sourceReference(object, 'shop')).toBeUndefined();
});

test('an address of the source is found in configuration', () => {
  const url = 'postgres://db.shop.svc/app';
  const objects = [
    core('Secret', { data: { url: btoa(url), other: '' } }),
    core('ConfigMap', { data: { url } }),
    core('ConfigMap', { data: { url: 'db' } }),
    core('Secret', {}),
    custom({ data: { url } }),
  ];
  expect(objects.map((object) => configuresSource(object, 'shop'))).toEqual([true, true, false, false, false]);
});

test('no tool takes a copy for its original', () => {
  const metadata = {
    name: 'shop',
    labels: { app: 'shop', 'kustomize.toolkit.fluxcd.io/name': 'all' },
    annotations: { 'meta.helm.sh/release-namespace': 'shop', owner: 'shop/db', namespace: 'bank' },
  };
  const subjects = [{ namespace: 'shop' }, { namespace: 'bank' }];
  const copy = (kind: string) => copiedObject(core(kind, { metadata, subjects }), 'shop', 'copy');
  expect(copy('RoleBinding').metadata).toEqual({
    name: 'shop',
    namespace: 'copy',
    labels: { app: 'shop' },
    annotations: { 'meta.helm.sh/release-namespace': 'copy', owner: 'copy/db', namespace: 'bank' },
  });
  expect(copy('RoleBinding')['subjects']).toEqual([{ namespace: 'copy' }, { namespace: 'bank' }]);
  expect(copy('Namespace')).toMatchObject({ metadata: { name: 'copy' }, subjects });
});

const owner = { apiVersion: 'apps/v1', kind: 'StatefulSet', name: 'db', uid: 'old' };

test('a seed gives each workload and custom resource its own UID, and other kinds none', () => {
  const uid = (fields: object, namespace = 'shop', seed = '1') =>
    seededUid({ ...owner, ...fields }, namespace, seed, (text) => hash('sha256', text));
  const others = [{}, { name: 'b' }, { kind: 'B' }, { apiVersion: 'batch/v1' }, { apiVersion: 'example.com/v1' }];
  const uids = new Set([...others.map((fields) => uid(fields)), uid({}, 'bank'), uid({}, 'shop', '2')]);
  expect([...uids].map((each) => each?.length)).toEqual(Array(7).fill(36));
  expect(uid({ apiVersion: 'v1', kind: 'PersistentVolumeClaim' })).toBeUndefined();
  expect([awaitedOwners({ 'berth.dev/restore-owners': 'a,b' }), awaitedOwners(undefined)]).toEqual([['a', 'b'], []]);
});

test('a restored owner does not displace a present controller', () => {
  const [present, past, plain] = [
    { ...owner, uid: 'a', controller: true },
    { ...owner, uid: 'b', controller: true },
    { ...owner, uid: 'c' },
  ];
  expect(mergedOwners([present, owner], [past, owner, plain])).toEqual([present, owner, plain]);
  expect(mergedOwners([owner], [past])).toEqual([owner, past]);
});

test('a manager keeps the reference to an owner that has a new UID', () => {
  const object = (uid: string) => ({
    metadata: {
      name: 'a',
      ownerReferences: [
        { ...owner, uid },
        { ...owner, uid: 'same' },
      ],
      managedFields: [{ fieldsV1: { [`k:{"uid":"${uid}"}`]: {} } }],
    },
  });
  expect(withOwnerUids(object('old'), new Map([['old', 'new']]))).toEqual(object('new'));
});

test('a copy of a namespace uses its own loaded images, and keeps the text of its configuration', () => {
  const content = (namespace: string) => ({
    image: `berth.local/${namespace}/web:1`,
    seeds: `{"image":"berth.local/${namespace}/files:1"}`,
    other: 'berth.local/shop-2/web:1',
  });
  const copied = (kind: string) =>
    copiedObject({ apiVersion: 'v1', kind, metadata: { name: 'web' }, data: content('shop') }, 'shop', 'copy')['data'];
  expect(['Pod', 'ConfigMap'].map(copied)).toEqual([content('copy'), content('shop')]);
});

test("a restore warns of an owner's claims that were not captured together", () => {
  const claim = (name: string, owner: string) =>
    core('PersistentVolumeClaim', { metadata: { name, ownerReferences: [{ kind: 'Database', name: owner }] } });
  const claims = [claim('db-1', 'db'), claim('db-1-wal', 'db'), claim('other-1', 'other')];
  const caveats = { 'db-1': { usedWith: ['db-1-wal'] } };
  expect(replicaWarnings(claims, caveats)).toEqual([]);
  expect(replicaWarnings([...claims, claim('db-2', 'db')], caveats)).toEqual([
    expect.stringContaining('db-1, db-1-wal, db-2 of Database db are from different moments'),
  ]);
});

test('a deleted snapshot of a claim is not taken again', () => {
  const taken = core('VolumeSnapshot', { spec: { source: { persistentVolumeClaimName: 'data' } } });
  const imported = core('VolumeSnapshot', { spec: { source: { volumeSnapshotContentName: 'kept' } } });
  expect(restoreObstacle(taken, undefined)).toContain('would be taken again');
  expect(restoreObstacle(taken, taken) ?? restoreObstacle(imported, undefined)).toBeUndefined();
});

test.each([
  [{ spec: { replicas: 3 } }, 'Retain'],
  [{ spec: { replicas: 2 }, status: { replicas: 3 } }, 'Retain'],
  [{ spec: { replicas: 2, ordinals: { start: 1 } } }, 'Retain'],
  [{ spec: { replicas: 2 } }, 'Delete'],
])('a StatefulSet with %j that is restored to two replicas gets whenScaled: %s', async (present, whenScaled) => {
  const set = (fields: object) => core('StatefulSet', { apiVersion: 'apps/v1', ...fields });
  const past = set({ spec: { replicas: 2, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' } } });
  const { desired, note } = await plainRestoration(clientWith([]), { path: '', past, present: set(present) });
  expect(desired['spec']).toEqual({ replicas: 2, persistentVolumeClaimRetentionPolicy: { whenScaled } });
  expect(note === undefined).toBe(whenScaled === 'Delete');
});

function clientWith(pods: readonly string[] | Error): RestoreClient {
  const json = async () =>
    pods instanceof Error ? Promise.reject(pods) : { items: pods.map((name) => ({ metadata: { name } })) };
  return { json } as unknown as RestoreClient;
}

function recreatedSet(pods: readonly string[] | Error) {
  const spec = { replicas: 2, ordinals: { start: 1 }, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' } };
  const past = core('StatefulSet', { apiVersion: 'apps/v1', spec });
  return plainRestoration(clientWith(pods), { path: '', past, present: undefined });
}

test.each([
  [['shop-1', 'shop-2', 'shop-db-3', 'shop'], 'Delete'],
  [['shop-1', 'shop-3'], 'Retain'],
  [['shop-0'], 'Retain'],
  [new ApiFailure(403, 'Forbidden', ''), 'Retain'],
])('a deleted StatefulSet that finds the pods %j gets whenScaled: %s', async (pods, whenScaled) => {
  expect(await recreatedSet(pods)).toHaveProperty('desired.spec.persistentVolumeClaimRetentionPolicy', { whenScaled });
});

test.each([new ApiFailure(500, 'InternalError', ''), Object.assign(new Error(), { code: 403 })])(
  'a deleted StatefulSet is not restored if the list of pods fails',
  async (error) => {
    await expect(recreatedSet(error)).rejects.toBe(error);
  },
);

const volume = (policy: string, uid: string) => ({ persistentVolumeReclaimPolicy: policy, claimRef: { uid } });

test.each([
  ['PersistentVolume', volume('Delete', 'a'), volume('Retain', 'a'), volume('Retain', 'a')],
  ['PersistentVolume', volume('Delete', 'a'), volume('Delete', 'b'), volume('Retain', 'a')],
  ['PersistentVolume', volume('Delete', 'a'), volume('Delete', 'a'), undefined],
  ['PersistentVolume', volume('Retain', 'a'), volume('Delete', 'a'), undefined],
  ['PersistentVolume', volume('Retain', 'a'), volume('Retain', 'b'), undefined],
  ['PersistentVolume', volume('Delete', 'a'), undefined, volume('Retain', 'a')],
  ['VolumeSnapshotContent', { deletionPolicy: 'Delete' }, undefined, { deletionPolicy: 'Retain' }],
  ['StatefulSet', { replicas: 1 }, { replicas: 2 }, undefined],
  ['VolumeSnapshotContent', { deletionPolicy: 'Delete' }, { deletionPolicy: 'Retain' }, { deletionPolicy: 'Retain' }],
  ['BackupSchedule', { keep: { last: 3 } }, { keep: { last: 1, weekly: 4 } }, { keep: { last: 3, weekly: 4 } }],
  ['BackupSchedule', { keep: { last: 3 } }, { keep: { last: 3 } }, undefined],
  ['BackupSchedule', { keep: { last: 1 } }, undefined, { keep: { last: 1 }, suspend: true }],
  ['BackupSchedule', { keep: { last: 1 } }, { keep: { last: 2 }, suspend: true }, { keep: { last: 2 }, suspend: true }],
  ['BackupSchedule', { keep: { last: 1 }, suspend: true }, undefined, undefined],
  ['BackupTarget', { namespaceBackupsMax: 5 }, { namespaceBackupsMax: 9 }, { namespaceBackupsMax: 9 }],
  ['BackupTarget', { namespaceBackupsMax: 5 }, undefined, undefined],
])('restoring a %s to %j from %j deletes no data', async (kind, past, present, amended) => {
  const objects = { past: core(kind, { spec: past }), present: present && core(kind, { spec: present }) };
  const { desired, note } = await plainRestoration(clientWith([]), { path: '', ...objects });
  expect(desired['spec']).toEqual(amended ?? past);
  expect(note === undefined).toBe(amended === undefined);
});

test.each([
  [new ApiFailure(404, '', ''), undefined],
  [new ApiFailure(403, '', ''), true],
  [Object.assign(new Error(), { code: 404 }), true],
])('a deleted schedule is suspended unless its namespace is new (%#)', async (error, suspend) => {
  const past = core('BackupSchedule', { spec: { keep: { last: 1 } } });
  const client = clientWith(error);
  const { desired } = await plainRestoration(client, { path: '', past, present: undefined });
  expect(desired['spec']).toEqual({ keep: { last: 1 }, suspend });
});

test.each([
  ['StatefulSet', expect.stringContaining('may scale statefulset/db down')],
  ['Deployment', undefined],
])('only the autoscaler of a StatefulSet is restored with a warning (%s)', async (kind, note) => {
  const past = core('HorizontalPodAutoscaler', { spec: { scaleTargetRef: { kind, name: 'db' } } });
  expect((await plainRestoration(clientWith([]), { path: '', past, present: undefined })).note).toEqual(note);
});

test('a Service whose address is taken gets another one, and the outcome quotes no error', async () => {
  const past = core('Service', { spec: { clusterIP: '10.96.0.7' } });
  const json = async ({ body }: { readonly body: unknown }) => {
    if (!JSON.stringify(body).includes('10.96.0.7')) return body;
    throw new ApiFailure(422, 'Invalid', 'Service "shop" is invalid', [{ field: 'spec.clusterIPs' }]);
  };
  const restoration = { path: '/services/shop', past, present: undefined, desired: past };
  const { outcome } = await writeRestoration({ json } as never, restoration, undefined);
  expect(outcome).toBe(
    'created again, with another address, because the original cluster IP or node port is not available',
  );
});
