import { localVolumeDriver, resources } from '@berth/api';
import {
  cloneRecordOf,
  snapshotResources,
  volumeCopiesOf,
  withCloneRecord,
  withVolumeCopies,
} from '@berth/api/volume-copy';
import { storageKey } from '@berth/registry';
import { type KeyValue, type Operation, prefixRange } from '@berth/store';
import { VirtualWorld } from '@berth/world';
import { expect, test } from 'vitest';
import { mustRemove } from '../../src/gateway/local-volume-reports.ts';
import { epochChanges } from '../../src/recovery/new-epoch.ts';

/** Objects by `RESOURCE NAME`. The name is also the UID. */
type State = Record<string, { metadata?: object; spec?: object; status?: object; raw?: string } | undefined>;

const keyOf = (title: string) =>
  storageKey({ resource: title.split(' ')[0] ?? '' }, { name: title.split(' ')[1] ?? '' });

function begin(state: State, own: readonly Operation[] = []) {
  const values = Object.entries(state).flatMap(([title, object]) => {
    const name = title.split(' ')[1];
    const value = Buffer.from(
      object?.raw ?? JSON.stringify({ ...object, metadata: { name, uid: name, ...object?.metadata } }),
    );
    return object ? ({ key: keyOf(title), value } as unknown as KeyValue) : [];
  });
  const notes: string[] = [];
  const options = { world: new VirtualWorld({ seed: 1 }), amend: () => own, note: (text: string) => notes.push(text) };
  const changes = epochChanges(options, ({ from, to = '' }) => values.filter(({ key }) => key >= from && key < to));
  const written = changes.map((each) =>
    each.kind === 'put' ? JSON.parse(Buffer.from(each.value).toString()) : 'deleted',
  );
  return { notes: notes.join('\n'), written };
}

const deleted = { metadata: { deletionTimestamp: '2026-01-01T00:00:00Z' } };
const reference = (name: string) => ({ name, uid: name, namespace: 'shop' });
const ownedBy = (kind: string, ...names: string[]) => ({
  metadata: { ownerReferences: names.map((name) => ({ kind, ...reference(name) })) },
});
const claim = 'persistentvolumeclaims data-db-1';
const csi = { driver: localVolumeDriver, volumeHandle: 'd', volumeAttributes: { node: 'a' } };
const volume = (spec: object = {}, rest: object = {}) => ({
  'persistentvolumes pv': {
    ...rest,
    spec: { csi, claimRef: reference('data-db-1'), persistentVolumeReclaimPolicy: 'Delete', ...spec },
  },
});
const set = (policy: string, spec: object, rest: object = {}) => ({
  [`${resources.statefulSets.resource} db`]: {
    ...rest,
    spec: {
      volumeClaimTemplates: [{ metadata: { name: 'wal' } }, { metadata: { name: 'data' } }],
      persistentVolumeClaimRetentionPolicy: { [policy]: 'Delete' },
      ...spec,
    },
  },
});
const cloning = withCloneRecord(deleted as never, {
  id: '1',
  nodeName: 'a',
  task: { kind: 'clone', directory: 'd' } as never,
});
const owned = (owner: object) => ({ [claim]: ownedBy('Db', 'x'), 'dbs.example.com x': owner });

test.each<[string, State]>([
  ['its claim is being deleted', { [claim]: deleted }],
  ['it is released', { [claim]: undefined }],
  ['its claim was created again', { [claim]: { metadata: { uid: 'other' } } }],
  ['it belongs to a CSI driver', { [claim]: deleted, ...volume({ csi: { driver: 'other' } }) }],
  ['the namespace is being deleted', { [claim]: { metadata: { namespace: 'shop' } }, 'namespaces shop': deleted }],
  ['the owner is being deleted', owned(deleted)],
  ['the owner of the owner is gone', owned(ownedBy('Db', 'gone'))],
  ['the owner expires', owned({ spec: { ttlSecondsAfterFinished: 0 } })],
  [
    'the definition of the owner is being deleted',
    { ...owned({}), [`${resources.customResourceDefinitions.resource} dbs.example.com`]: deleted },
  ],
  ['the claim will follow its pod', { [claim]: ownedBy('Pod', 'db-1'), 'pods db-1': {} }],
  ['the StatefulSet was scaled down', set('whenScaled', { replicas: 1 })],
  ['the ordinals start later', set('whenScaled', { ordinals: { start: 2 } })],
  ['the StatefulSet is being deleted', set('whenDeleted', {}, deleted)],
  ['the owner is an encrypted Secret', { [claim]: ownedBy('Secret', 'x'), 'secrets x': { raw: 'ciphertext' } }],
  ['a deleted owner that is no pod has a prefix of the name', { [claim]: ownedBy('Db', 'data') }],
  ['a pod with an unrelated name owns the claim', { [claim]: ownedBy('Pod', 'web') }],
])('a volume is retained if %s', (_title, state) => {
  const { notes, written } = begin({ ...volume(), [claim]: {}, ...state });
  expect(written).toMatchObject([{ spec: { persistentVolumeReclaimPolicy: 'Retain' } }]);
  expect(notes).toMatch(/^volume pv of claim shop\/data-db-1 .* kubectl patch pv pv .*"Delete"/);
});

test.each<[string, State]>([
  ['it is bound', {}],
  ['it is available', volume({ claimRef: undefined })],
  ['it is retained', volume({ persistentVolumeReclaimPolicy: 'Retain' }, deleted)],
  ['the claim is ephemeral', { [claim]: ownedBy('Pod', 'data') }],
  ['one owner stays', { ...owned({}), [claim]: ownedBy('Db', 'gone', 'x') }],
  ['the owners form a cycle', owned(ownedBy('Db', 'x'))],
  ['the StatefulSet needs the claim', set('whenScaled', { replicas: 2 })],
  ['the StatefulSet keeps surplus claims', set('whenDeleted', { replicas: 1 })],
  ['the StatefulSet is in another namespace', set('whenScaled', {}, { metadata: { namespace: 'bank' } })],
  ['the owners form a longer cycle', { ...owned(ownedBy('Db', 'y')), 'dbs.example.com y': ownedBy('Db', 'x') }],
  ['a deleted namespace has the name of a resource', { 'namespaces persistentvolumeclaims': deleted }],
  [
    'a value with the name of the volume is not JSON',
    { 'others pv': { raw: '?' }, ...volume({ claimRef: { name: 'pv' } }) },
  ],
  ['it is available beside a StatefulSet', { ...volume({ claimRef: undefined }), ...set('whenScaled', {}) }],
  ['the StatefulSet has other claims', set('whenScaled', { volumeClaimTemplates: [{ metadata: { name: 'wal' } }] })],
  ['the claim has the first ordinal', set('whenScaled', { ordinals: { start: 1 } })],
  ['a deleted StatefulSet keeps its claims', set('whenScaled', { replicas: 2 }, deleted)],
  ['it is an unfinished clone', volume({}, cloning)],
])('a volume keeps its policy if %s', (_title, state) => {
  expect(begin({ ...volume(), [claim]: {}, ...state })).toEqual({ notes: '', written: [] });
});

test("a StatefulSet's claim is not ephemeral if its template has the name of the pod", () => {
  const state = {
    ...volume({ claimRef: reference('db-1-db-1') }),
    'persistentvolumeclaims db-1-db-1': ownedBy('Pod', 'db-1'),
  };
  expect(begin(state).written).toMatchObject([{ spec: { persistentVolumeReclaimPolicy: 'Retain' } }]);
});

test('a deleted volume without a claim is retained', () => {
  expect(begin(volume({ claimRef: undefined }, deleted)).notes).toMatch(/^volume pv was about to be deleted/);
  expect(begin(volume({}, deleted)).notes).not.toContain('spec.claimRef.uid');
  expect(begin(volume({})).notes).toContain('remove its spec.claimRef.uid');
});

test('a node is no longer asked to remove a directory', () => {
  const state = volume({}, { metadata: { ...deleted.metadata, finalizers: ['folder.berth.dev/data'] } });
  const { notes, written } = begin({ ...state, [claim]: {} });
  expect([state['persistentvolumes pv'], ...written].map((each) => mustRemove(each, 'a'))).toEqual([true, false]);
  expect(notes).toContain('on node a: rm -rf volumes/d');
});

test('a snapshot that is being deleted is retained, and its removal is withdrawn', () => {
  const spec = { deletionPolicy: 'Delete', volumeSnapshotRef: reference('s') };
  const after = (snapshot: object, content: object = {}) =>
    begin({ [`${snapshotResources.snapshots} s`]: snapshot, [`${snapshotResources.contents} c`]: { ...content, spec } })
      .written;
  const task = { kind: 'remove-snapshot', directory: '.snapshot-1' } as const;
  expect([after({}), after(deleted)]).toMatchObject([[], [{ spec: { deletionPolicy: 'Retain' } }]]);
  expect(after({}, withCloneRecord(deleted as never, { id: '1', nodeName: 'a', task })).map(cloneRecordOf)).toEqual([
    undefined,
  ]);
});

test('only a snapshot with the policy Delete is changed, and the note says how to remove it', () => {
  const after = (deletionPolicy: string, content: object) =>
    begin({
      [`${snapshotResources.contents} c`]: { ...content, spec: { deletionPolicy, volumeSnapshotRef: reference('s') } },
    });
  expect(after('Retain', {})).toEqual({ notes: '', written: [] });
  expect(after('Delete', {}).notes).toMatch(/^snapshot shop\/s .* kubectl patch volumesnapshotcontent c /);
  const { notes, written } = after('Delete', cloning);
  expect(notes).toContain('on node a: rm -rf volumes/d');
  expect(written.map(cloneRecordOf)).toMatchObject([{ task: { kind: 'clone' } }]);
});

test('a writable target gets the command that takes it over', () => {
  expect(begin({ 'backuptargets.berth.dev far': { spec: {} } }).notes).toContain(
    'berth backup target enable --name far',
  );
});

test('only a target with a schedule gets a note on its retention', () => {
  const { notes } = begin({
    'backuptargets.berth.dev used': { spec: { readOnly: true } },
    'backuptargets.berth.dev idle': { spec: { readOnly: true } },
    'backupschedules.berth.dev a': { spec: { target: 'used' } },
    'backupschedules.berth.dev b': { spec: { target: 'other' } },
  });
  expect(notes.match(/in target \w+/g)).toEqual(['in target used']);
});

test('a range that the caller deletes includes its start, and not its end', () => {
  const title = (name: string) => `backups.berth.dev ${name}`;
  const state = Object.fromEntries(['a', 'b', 'c', 'd'].map((name) => [title(name), {}]));
  const { notes } = begin(state, [{ kind: 'delete', from: keyOf(title('b')), to: keyOf(title('d')) }]);
  expect(notes.match(/\w(?= was not finished)/g)).toEqual(['a', 'd']);
});

test('the node of a standby is asked for its copies', () => {
  const standby = withVolumeCopies({ metadata: {} }, { standby: { nodeName: 'b', spare: 's' } });
  expect(volumeCopiesOf(begin({ ...volume({}, standby), [claim]: {} }).written[0]).standby).toHaveProperty('inventory');
});

test.each([
  [undefined, ['deleted']],
  ['Running', ['deleted']],
  ['Completed', []],
])('a Backup in the phase %s is %j', (phase, expected) => {
  expect(begin({ 'backups.berth.dev b': { status: { phase } } }).written).toEqual(expected);
});

test.each([
  [{ phase: 'Planned' }, ['deleted']],
  [
    { phase: 'Switching', startedAt: '2026-01-01T00:00:00Z' },
    [expect.objectContaining({ status: expect.objectContaining({ phase: 'Failed' }) })],
  ],
  [{ phase: 'Succeeded' }, []],
])('a StackMove with the status %j does not continue', (status, expected) => {
  const spec = { stack: 'shop', mode: 'Failover', confirmed: true };
  expect(begin({ [`${resources.stackMoves.resource} a`]: { spec, status } }).written).toEqual(expected);
});

test.each([
  ['Starting', ['deleted']],
  ['Completed', []],
])('a StorageConversion in the phase %s is %j', (phase, expected) => {
  expect(begin({ [`${resources.storageConversions.resource} a`]: { status: { phase } } }).written).toEqual(expected);
});

test.each([
  [undefined, 'claim', 'new', true],
  ['Stopping', 'claim', 'd', true],
  ['Committing', 'claim', 'new', true],
  ['Committing', 'claim', 'd', false],
  ['Committing', '', 'new', false],
  ['Aborting', 'claim', 'new', false],
  ['Completed', 'claim', 'new', false],
])(
  'a Restore in the phase %s that replaces "%s" with directory %s is aborted: %s',
  (phase, replaces, directory, isAborted) => {
    const backup = { target: 't', backup: 'b', backupUid: 'b', namespace: 'shop', directory: 'd', snapshot: 's' };
    const source = JSON.stringify({ ...backup, id: '1', bytes: 1, replaces, signature: '' });
    const claims = [directory, 'second'].map((each) => ({ nodeName: 'a', directory: each }));
    const restore = { spec: { claims: [{ source }, { source: '' }] }, status: { phase, claims } };
    const { notes, written } = begin({
      ...volume(),
      'persistentvolumes other': {},
      [claim]: {},
      'restores.berth.dev r': restore,
    });
    expect(notes.includes('run "berth backup restore" again')).toBe(isAborted);
    expect(written).toMatchObject(
      isAborted ? [{ status: { phase: 'Aborting', claims: [{ step: 'Discarding' }, { step: 'Discarding' }] } }] : [],
    );
  },
);

test("the caller's changes stay, and no key is written twice", () => {
  const target = 'backuptargets.berth.dev t';
  const { notes, written } = begin(
    { ...volume(), [target]: {}, 'backups.berth.dev b': {}, 'backupschedules.berth.dev s': { spec: { target: 't' } } },
    [
      { kind: 'delete', from: keyOf('persistentvolumes pv') },
      { kind: 'delete', ...prefixRange(keyOf('backups.berth.dev')) },
      { kind: 'put', key: keyOf(target), value: Buffer.from('{"metadata":{"name":"t"},"spec":{"readOnly":true}}') },
    ],
  );
  const metadata = { name: 't', annotations: { 'berth.dev/recovered-at': expect.any(String) } };
  expect(written).toEqual([
    'deleted',
    'deleted',
    { metadata, spec: { readOnly: true } },
    expect.objectContaining({
      status: { lastScheduleTime: written[2].metadata.annotations['berth.dev/recovered-at'] },
    }),
  ]);
  expect(notes).toMatch(/^schedules skip .* for 7 days .* kubectl annotate backuptarget t berth.dev\/recovered-at-$/);
});

test.each([
  ['Copying', []],
  ['Verifying', [true]],
  ['Committing', [true]],
])('a move keeps its source if it would rely on an earlier verification (%s)', (phase, marks) => {
  const move = { phase, target: { nodeName: 'b', directory: 'moved' }, attempt: {} };
  const { written } = begin({ [claim]: {}, ...volume({}, withVolumeCopies({ metadata: {} }, { move } as never)) });
  expect(written.map((each) => volumeCopiesOf(each).move?.keepsSource)).toEqual(marks);
});

test.each([
  [undefined, ['Failed']],
  ['RollingOut', ['Failed']],
  ['Succeeded', []],
])('a release in the phase %s does not run again', (phase, expected) => {
  const { notes, written } = begin({
    'stackreleases.berth.dev shop.1': { spec: { stack: 'shop' }, status: { phase } },
  });
  expect(notes.includes('of the stack shop was not finished')).toBe(expected.length > 0);
  expect(written.map(({ status }) => status.phase)).toEqual(expected);
});

const stackMove = (confirmed: boolean, status: object) => ({
  spec: { stack: 'shop', mode: 'Failover', confirmed },
  status,
});

test.each<[string, State[string], string, readonly string[]]>([
  ['stackcopies', { status: { phase: 'Capturing' } }, 'the copy x was not finished', ['deleted']],
  ['stackcopies', { status: { phase: 'Passed' } }, '', []],
  [
    'stackmoves',
    stackMove(true, { startedAt: 'earlier' }),
    'the failover of the stack shop was not finished',
    ['Failed'],
  ],
  ['stackmoves', stackMove(false, {}), '', ['deleted']],
  ['stackmoves', stackMove(true, { phase: 'Succeeded' }), '', []],
  ['storageconversions', {}, 'the conversion of the volumes of node x was not finished', ['deleted']],
  ['storageconversions', { status: { phase: 'Completed' } }, '', []],
])('one of the %s with %j does not continue', (resource, object, note, expected) => {
  const { notes, written } = begin({ [`${resource}.berth.dev x`]: object });
  expect(notes.split(/[,.]/)[0]).toBe(note);
  expect(written.map((each) => each.status?.phase ?? each)).toEqual(expected);
});
