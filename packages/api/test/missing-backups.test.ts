import { expect, test } from 'vitest';
import type { ListObjects } from '../src/health/health-problem.ts';
import { missingBackups } from '../src/health/missing-backups.ts';
import { directoryCreatedAnnotation, formatTime, localVolumeDriver } from '../src/index.ts';

const nowMs = Date.parse('2026-03-06T12:00:00Z');
const ago = (hours: number): string => formatTime(nowMs - hours * 3_600_000);
const safe = (times: object) => ({ 'berth.dev/last-backup-on-other-disk': JSON.stringify(times) });
const last = (hours: number) => ({ 'berth.dev/last-backup-time': ago(hours) });
const listing = { 'berth.dev/backup-host-directories': '["/srv/shop/data"]' };
const target = (url: string, name = 'default', spec = {}) => ({
  BackupTarget: [{ metadata: { name }, spec: { url, ...spec } }],
});
/** 2026-03-01 is a Sunday. */
const weekly = (spec = {}, namespace = 'shop') => ({
  BackupSchedule: [{ metadata: { namespace }, spec: { schedule: '0 3 * * 0', ...spec } }],
});

const csi = { driver: localVolumeDriver, volumeHandle: 'pv', volumeAttributes: { node: 'n1' } };
const claimRef = { uid: 'data' };
const mounted = { annotations: { [directoryCreatedAnnotation]: 'x' } };

function problemsOf(annotations: object, others: Readonly<Record<string, readonly object[]>> = {}, metadata = {}) {
  const claims = [{ metadata: { namespace: 'shop', name: 'data', uid: 'data', annotations, ...metadata } }];
  const volume = { metadata: mounted, spec: { csi, claimRef } };
  const listOf = (objects: Record<string, readonly object[]>) =>
    (({ kind }: { kind: string }) => objects[kind] ?? []) as unknown as ListObjects;
  return missingBackups(
    listOf({ PersistentVolumeClaim: claims }),
    listOf({ PersistentVolume: [volume], ...others }),
    nowMs,
  );
}

test.each<[string, object, Record<string, object[]>, string | undefined]>([
  ['no backup', {}, {}, 'the data of data has no recent backup on another disk'],
  ['a declaration', { 'berth.dev/exclude-from-backup': 'true' }, {}, undefined],
  ['no local volume', {}, { PersistentVolume: [] }, undefined],
  ['a recent backup', safe({ '.': ago(47) }), {}, undefined],
  ['an old backup', safe({ '.': ago(49) }), {}, 'the last one is 2d'],
  ['a backup on the same disk', { ...last(1), ...safe({}) }, {}, 'on the same disk'],
  ['a weekly schedule', safe({ '.': ago(120) }), weekly(), undefined],
  ['a weekly schedule of the cluster', safe({ '.': ago(120) }), weekly({ scope: 'Cluster' }, 'kube-system'), undefined],
  ['a schedule of another namespace', safe({ '.': ago(120) }), weekly({}, 'bank'), 'the last one is'],
  ['a suspended schedule', safe({ '.': ago(120) }), weekly({ suspend: true }), 'the last one is'],
  ['a schedule that has missed its time', safe({ '.': ago(200) }), weekly(), 'the last one is'],
  ['an unmeasured backup in S3', last(1), target('s3:host/bucket'), undefined],
  ['an unmeasured backup in a directory', last(1), target('/backups'), 'on another disk'],
  ['a host path without a backup', { ...listing, ...safe({ '.': ago(1) }) }, {}, 'the data of /srv/shop/data has'],
  ['a host path in a saved directory', { ...listing, ...safe({ '.': ago(1), '/srv/shop': ago(1) }) }, {}, undefined],
  ['a backup of exactly two days', safe({ '.': ago(48) }), {}, 'the last one is 2d'],
  [
    'a weekly schedule, and a daily one that has missed its time',
    safe({ '.': ago(120) }),
    { BackupSchedule: [...weekly().BackupSchedule, ...weekly({ schedule: '0 3 * * *' }).BackupSchedule] },
    'the last one is',
  ],
  [
    'an unmeasured backup in S3 or in a directory',
    last(1),
    { BackupTarget: [...target('s3:host/bucket').BackupTarget, ...target('/backups', 'near').BackupTarget] },
    'on another disk',
  ],
  ['an unmeasured backup without its host path', { ...listing, ...last(1) }, target('s3:host/b'), '/srv/shop/data has'],
  [
    'a host path in an old and in a recent backup',
    { ...listing, ...safe({ '.': ago(1), '/srv': ago(1), '/srv/shop': ago(99) }) },
    {},
    undefined,
  ],
  ['a damaged record of its disks', { ...last(1), ...safe({ '.': 1 }) }, target('s3:host/b'), undefined],
  ['a list as the record of its disks', { ...last(1), ...safe([]) }, target('s3:host/b'), undefined],
  ['a volume that was never mounted', {}, { PersistentVolume: [{ metadata: {}, spec: { csi, claimRef } }] }, undefined],
  ['a volume on NFS', {}, { PersistentVolume: [{ metadata: mounted, spec: { nfs: {}, claimRef } }] }, undefined],
])('a claim with %s', (_title, annotations, others, message) => {
  expect(problemsOf(annotations, others).map((each) => each.message)).toEqual(
    message === undefined ? [] : [expect.stringContaining(message)],
  );
});

test.each([{ deletionTimestamp: ago(1) }, { ownerReferences: [{ kind: 'Pod', controller: true }] }])(
  'a claim with %j needs no backup',
  (metadata) => expect(problemsOf({}, {}, metadata)).toEqual([]),
);

test.each([{ kind: 'Pod' }, { kind: 'StatefulSet', controller: true }])(
  'a claim with the owner %j needs a backup',
  (owner) => {
    expect(problemsOf({}, {}, { ownerReferences: [owner] })).toHaveLength(1);
  },
);

test('a backup whose disk was not measured is not said to be on the same disk', () => {
  expect(problemsOf(last(1), target('/backups'))[0]?.message).toMatch(/on another disk$/);
});

test.each<[Record<string, object[]>, RegExp]>([
  [
    {},
    /^An administrator runs "berth backup target set .* create -n shop" and "berth backup schedule .*pvc data -n shop/,
  ],
  [{ ...target('s3:host/b', 'far'), ...weekly() }, /^Run "berth backup create -n shop --target far"\. If/],
  [target('s3:host/b', 'default', { readOnly: true }), /^An administrator runs "berth backup target enable", unless/],
  [target('s3:host/b', 'default', { namespaces: ['bank'] }), /--name shop", .*create -n shop --target shop"/],
])('the action has the commands that are still needed with %j', (others, action) => {
  expect(problemsOf({}, others)[0]?.action).toMatch(action);
});
