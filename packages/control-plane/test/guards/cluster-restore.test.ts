import { directoryCreatedAnnotation, disposableAnnotation, localVolumeDriver, resources } from '@berth/api';
import {
  backupExcludeAnnotation,
  hostDirectoriesAnnotation,
  restoreFromAnnotation,
  restoringAnnotation,
} from '@berth/api/backup';
import { withCloneRecord } from '@berth/api/volume-copy';
import { storageKey, storageRange } from '@berth/registry';
import type { KeyValue } from '@berth/store';
import { expect, test } from 'vitest';
import { type ClusterRestore, restoredClusterChanges } from '../../src/backup/cluster-restore.ts';

interface Parts {
  readonly metadata?: object;
  readonly spec?: object;
  readonly status?: object;
}

type KindName = keyof typeof resources;
type State = Partial<Record<KindName, readonly Parts[]>>;

const identity = { namespace: 'team', name: 'x', uid: 'x' };
const deleted = { deletionTimestamp: '2026-01-01T00:00:00Z' };
const ownedBy = (kind: string, controller = true) => ({ ownerReferences: [{ kind: 'Other' }, { kind, controller }] });

/** Objects are named `x` by default. The backup has the data of the claim with the UID `saved`. */
function restored(
  state: State,
  { keepsNodes = false, saved = 'other', images = [] as object[], omissions = [] as object[] } = {},
) {
  const notes: string[] = [];
  const restore = {
    target: { access: { url: '/new' }, named: (name: string) => ({ name, signature: () => 'signed' }) },
    entry: { name: 'x', uid: 'x' },
    manifest: { volumes: [{ claimUid: saved, snapshot: 'saved-files' }], namespaces: {}, images, omissions },
    keepsNodes,
    world: { clock: { wallMs: () => 1 }, random: { uuid: () => 'id' } },
    note: (text: string) => notes.push(text),
  } as unknown as ClusterRestore;
  const changes = restoredClusterChanges(restore, ({ from }) =>
    Object.entries(state)
      .flatMap(([kind, objects]) => (storageRange(resources[kind as KindName]).from === from ? objects : []))
      .map((each) => JSON.stringify({ ...each, metadata: { ...identity, ...each.metadata } }))
      .map((text) => ({ value: Buffer.from(text) }) as unknown as KeyValue),
  );
  const result = (kind: KindName, name = 'x'): unknown => {
    const key = storageKey(resources[kind], { ...identity, name });
    const whole = storageRange(resources[kind]).from;
    for (const change of changes) {
      if (change.kind === 'put' && change.key === key) return JSON.parse(Buffer.from(change.value).toString());
      if (change.kind === 'delete' && [key, whole].includes(change.from)) return 'deleted';
    }
    return 'kept';
  };
  return { notes, result };
}

function bound(claim: object = {}, { metadata, spec }: Parts = {}): State {
  const csi = { driver: localVolumeDriver, volumeHandle: 'd', volumeAttributes: { node: 'a' } };
  const { annotations } = { annotations: {}, ...metadata };
  return {
    persistentVolumeClaims: [{ metadata: claim, spec: { volumeName: 'x', storageClassName: 'x' } }],
    persistentVolumes: [
      {
        metadata: { annotations: { [directoryCreatedAnnotation]: 'yes', ...annotations } },
        spec: { csi, claimRef: identity, ...spec },
      },
    ],
  };
}

const annotated = (key: string, value?: string) => ({ metadata: { annotations: { [key]: value } } });
const unbound = expect.objectContaining({ spec: { storageClassName: 'x' }, status: { phase: 'Pending' } });
const cloning = withCloneRecord(
  { apiVersion: 'v1', kind: 'PersistentVolume', metadata: {} },
  { id: '1', nodeName: 'a', task: { kind: 'clone', directory: 'd' } },
);

test.each<[string, State, string, unknown]>([
  ['has data', bound(), 'kept', 'kept'],
  ['belongs to a StatefulSet', bound(ownedBy('StatefulSet')), 'kept', 'kept'],
  ['has a pod as a mere owner', bound(ownedBy('Pod', false)), 'kept', 'kept'],
  ['is not local', bound(deleted, { spec: { csi: undefined } }), 'kept', 'kept'],
  ['has no claim', bound({}, { spec: { claimRef: undefined } }), 'deleted', 'kept'],
  ['is ephemeral', bound(ownedBy('Pod')), 'deleted', 'deleted'],
  ['has a deleted claim', bound(deleted), 'deleted', 'deleted'],
  ['is excluded', bound(annotated(backupExcludeAnnotation, 'true').metadata), 'deleted', unbound],
  ['was never mounted', bound({}, annotated(directoryCreatedAnnotation)), 'deleted', unbound],
  ['waits for a restore', bound({}, annotated(restoringAnnotation, '{}')), 'deleted', unbound],
  ['waits for a clone', bound({}, cloning), 'deleted', unbound],
])('a volume that is not in the backup and %s', (_title, state, volume, claim) => {
  const { result } = restored(state);
  expect([result('persistentVolumes'), result('persistentVolumeClaims')]).toEqual([volume, claim]);
});

test('a claim is filled from the backup, or else from the source that it waited for', () => {
  const waiting = annotated(restoreFromAnnotation, 'earlier');
  const claimOf = (saved: string) =>
    restored(bound(waiting.metadata, annotated(restoringAnnotation, 'earlier')), { saved }).result(
      'persistentVolumeClaims',
    );
  expect(claimOf('x')).toMatchObject(annotated(restoreFromAnnotation, expect.stringContaining('saved-files')));
  expect(claimOf('other')).toMatchObject(waiting);
});

test.each([
  [true, 'kept'],
  [false, 'deleted'],
])('with keepsNodes %s, nodes and saved volumes are %s', (keepsNodes, expected) => {
  const { result } = restored(bound(), { keepsNodes, saved: 'x' });
  for (const kind of ['nodes', 'csiNodes', 'volumeAttachments', 'persistentVolumes'] as const)
    expect(result(kind), kind).toBe(expected);
});

test.each([
  ['Retain', 'Delete', 1],
  ['Retain', 'Retain', 0],
  ['Delete', 'Delete', 0],
])('a volume with the policy %s in a class with %s has %i warnings', (own, reclaimPolicy, count) => {
  const storageClasses = [{ metadata: { name: 'other' } }, { metadata: {}, reclaimPolicy }];
  const state = { ...bound({}, { spec: { persistentVolumeReclaimPolicy: own } }), storageClasses };
  expect(restored(state, { saved: 'x' }).notes).toHaveLength(count);
});

test.each([true, false])('with keepsNodes %s, only a new cluster is kept from removing backups', (keepsNodes) => {
  const other = { name: 'other', uid: 'other' };
  const backups = [
    { metadata: other, spec: { target: 'other' }, status: { phase: 'Completed' } },
    { spec: { target: 'x' } },
  ];
  const backupTargets = [other, identity].map((metadata) => ({ metadata, spec: { url: '/old' } }));
  const { notes, result } = restored({ backups, backupTargets }, { keepsNodes });
  const target = (url: string) => expect.objectContaining({ spec: { url, ...(!keepsNodes && { readOnly: true }) } });
  expect([result('backupTargets'), result('backupTargets', 'other')]).toEqual([target('/new'), target('/old')]);
  expect([result('backups'), result('backups', 'other')]).toEqual(['deleted', 'kept']);
  expect(notes).toEqual([expect.stringContaining('changes from /old to /new')]);
});

test.each<[string, Parts, unknown]>([
  ['is not scheduled', { spec: {} }, 'kept'],
  ['has finished', { status: { phase: 'Succeeded' } }, 'kept'],
  ['is terminating', { metadata: deleted }, 'deleted'],
  ['has a controller', { metadata: ownedBy('Job') }, 'deleted'],
  [
    'has no controller',
    { metadata: ownedBy('Job', false), status: { phase: 'Running', qosClass: 'Burstable' } },
    expect.objectContaining({ spec: {}, status: { phase: 'Pending', qosClass: 'Burstable' } }),
  ],
])('a pod that %s', (_title, pod, expected) => {
  expect(restored({ pods: [{ spec: { nodeName: 'a' }, ...pod }] }).result('pods')).toEqual(expected);
});

test.each([true, false])('with keepsNodes %s, an image lists only the copies that exist', (keepsNodes) => {
  const spec = { image: 'berth.local/team/web:1', architecture: 'amd64', contentId: '1', namespaceUid: 'n' };
  const record = { spec, copies: { nodes: ['a'] } };
  const onNodes = keepsNodes ? record.copies : {};
  const imageAfter = (images: object[]) =>
    restored({ loadedImages: [record] }, { keepsNodes, images }).result('loadedImages');
  const backup = expect.objectContaining({ backupUid: 'x', snapshot: 's' });
  expect(imageAfter([])).toHaveProperty('copies', onNodes);
  expect(imageAfter([{ spec, namespace: 'team', snapshot: 's' }])).toHaveProperty('copies', { ...onNodes, backup });
});

test('a finished Backup stays', () => {
  expect(restored({ backups: [{ spec: {}, status: { phase: 'Completed' } }] }).result('backups')).toBe('kept');
});

test('a claim that was being deleted is restored if its data is in the backup, and is named in either case', () => {
  const { notes, result } = restored(bound(deleted), { saved: 'x' });
  expect(result('persistentVolumeClaims')).toEqual(unbound);
  expect(result('persistentVolumeClaims')).not.toHaveProperty('metadata.deletionTimestamp');
  expect(notes).toEqual([expect.stringContaining('is restored with its data')]);
  expect(restored(bound(deleted)).notes).toEqual([expect.stringContaining('not in this backup')]);
  expect(restored(bound({ ...deleted, ...ownedBy('Pod') })).notes).toEqual([]);
});

const writer = {
  spec: {
    containers: [{ volumeMounts: [{ name: 'data' }] }],
    volumes: [
      { name: 'data', hostPath: { path: '/srv/data' } },
      { name: 'pin', persistentVolumeClaim: { claimName: 'x' } },
    ],
  },
};
const withWriter = { spec: { template: writer } };

test.each<[KindName, Parts]>([
  ['pods', writer],
  ['deployments', withWriter],
  ['statefulSets', withWriter],
  ['daemonSets', withWriter],
  ['jobs', withWriter],
  ['cronJobs', { spec: { jobTemplate: withWriter } }],
])('a host path of %s is named if new nodes will lack its data', (kind, workload) => {
  const state = { [kind]: [workload] };
  const included = { ...state, persistentVolumeClaims: [annotated(hostDirectoriesAnnotation, '["/srv/data"]')] };
  expect(restored(state).notes).toEqual([expect.stringContaining('/srv/data is not in the backup')]);
  expect([restored(included).notes, restored(state, { keepsNodes: true }).notes]).toEqual([[], []]);
});

test('the volume of a copy is removed with its claim, and without a note', () => {
  const { notes, result } = restored(bound({}, { metadata: { annotations: { [disposableAnnotation]: 'x' } } }));
  expect([result('persistentVolumes'), result('persistentVolumeClaims')]).toEqual(['deleted', 'deleted']);
  expect(notes).toEqual(restored({}).notes);
});

test('the volume of a copy is also removed after its claim', () => {
  const state = bound({}, { metadata: { annotations: { [disposableAnnotation]: 'x' } } });
  expect(restored({ ...state, persistentVolumeClaims: [] }).result('persistentVolumes')).toBe('deleted');
});

test('the user learns of the host paths that a node could not save', () => {
  const { notes } = restored({}, { omissions: [{ source: '/srv/disk' }, { source: 'claim remote' }] });
  expect(notes.filter((text) => text.includes('host path'))).toEqual([expect.stringContaining('/srv/disk is not in')]);
});
