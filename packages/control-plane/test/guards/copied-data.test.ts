import { localVolumeDriver } from '@berth/api';
import { copiedPartName, setAsideKind, snapshotPartAnnotation } from '@berth/api/stack';
import { withCloneRecord } from '@berth/api/volume-copy';
import { expect, test } from 'vitest';
import { copiedPart, snapshotFiles } from '../../../controllers/src/snapshot/snapshot-parts.ts';
import { type GivenObjects, givenCache } from './given-cache.ts';

const owner = { namespace: 'shop', namespaceUid: 'shop', name: 'c', uid: 'c' };
const annotations = { 'berth.dev/sealed': 'true', 'berth.dev/copy-of': JSON.stringify(owner) };
const namespaces = [{ metadata: { name: 'copy-1', annotations } }, { metadata: { name: 'bank' } }];

/** Each is on node n1, in the directory `.snapshot-NAME`, and has the claim `data`. */
function snapshots(namespace: string, names: readonly string[], ownerUid?: string): GivenObjects {
  const ownerReferences = ownerUid === undefined ? undefined : [{ uid: ownerUid }];
  const all = names.map((name) => ({ namespace, name, uid: name, ownerReferences }));
  const contents = all.map((metadata) => {
    const spec = { driver: localVolumeDriver, volumeSnapshotRef: metadata };
    const content = { metadata: { name: `snapcontent-${metadata.uid}` }, spec, status: { readyToUse: true } };
    const task = { kind: 'clone', directory: `.snapshot-${metadata.name}`, owner: { namespace } };
    return withCloneRecord(content as never, { id: 'clone', nodeName: 'n1', task } as never);
  });
  const spec = { source: { persistentVolumeClaimName: 'data' } };
  return { contents, snapshots: all.map((metadata) => ({ metadata, spec })) };
}

const delivering = { metadata: owner, spec: { refill: { namespace: 'staging' } }, status: { phase: 'Delivering' } };
const unprepared = 'has no prepared data for';

test.each<[string, object, object, string]>([
  ['the stack that it names', {}, {}, '{"claim":".snapshot-data","host":{"/srv":".snapshot-directory-'],
  ['no other namespace', { namespace: 'bank' }, {}, unprepared],
  ['nothing from a namespace that is no copy', { name: 'bank' }, {}, unprepared],
  ['nothing before the data is prepared', {}, { status: { phase: 'PreparingData' } }, unprepared],
  ['nothing of an earlier copy with its name', {}, { metadata: { ...owner, uid: 'later' } }, unprepared],
  ['no other node', { nodeName: 'n2' }, {}, 'has moved to node n2'],
  ['no claim that it lacks', { claim: 'other' }, {}, 'does not exist'],
])('a refill gives its data to: %s', (_title, use, copy, expected) => {
  const cache = givenCache({
    ...snapshots('copy-1', ['data', copiedPartName('/srv')]),
    ...{ namespaces, stackCopies: [{ ...delivering, ...copy }] },
  });
  const own = { claim: 'data', isCopy: true, name: 'copy-1', namespace: 'staging', nodeName: 'n1', paths: ['/srv'] };
  expect(JSON.stringify(snapshotFiles({ ...own, ...use }, cache))).toContain(expected);
});

function partOf(objects: GivenObjects, dataSourceRef?: object, part = 'data', namespace = 'copy-1') {
  const metadata = { namespace, annotations: part === '' ? {} : { [snapshotPartAnnotation]: part } };
  return copiedPart({ metadata, spec: { dataSourceRef } } as never, givenCache({ ...objects, namespaces }) as never);
}

test('a copy takes over only its own snapshots, and reads only those of its stack', () => {
  const source = { nodeName: 'n1', directory: '.snapshot-s', pauseSeconds: 0, sizeBytes: 0 };
  const from = (ownerUid?: string, ...rest: readonly string[]) =>
    partOf(snapshots('shop', ['s'], ownerUid), { name: 's' }, ...rest);
  expect([from('c'), from('other'), from()]).toEqual([{ ...source, isTaken: true }, source, source]);
  expect([from('c', 'wal'), from('c', ''), from('c', 'data', 'bank')]).toEqual([
    'VolumeSnapshot s does not contain wal',
    undefined,
    undefined,
  ]);
  expect(partOf(snapshots('bank', ['s']), { name: 's' })).toContain('does not exist in namespace shop');
});

test('a copy reads data that was set aside, unless another volume has it now', () => {
  const volume = (name: string, former: readonly object[] = []) => ({
    metadata: { name, annotations: { 'folder.berth.dev/history': JSON.stringify({ generation: 1, former }) } },
    spec: {
      csi: { driver: localVolumeDriver, volumeHandle: name, volumeAttributes: { node: 'n1' } },
      claimRef: { namespace: 'shop', name: 'data', uid: 'data' },
    },
  });
  const metadata = { namespace: 'shop', name: 'data', uid: 'data' };
  const persistentVolumeClaims = [{ metadata, spec: { volumeName: 'pv' }, status: { phase: 'Bound' } }];
  const from = (...persistentVolumes: readonly object[]) =>
    partOf({ persistentVolumeClaims, persistentVolumes }, { kind: setAsideKind, name: 'data' });
  const replaced = volume('pv', [{ nodeName: 'n1', directory: 'old', isReplaced: true }]);
  expect([from(replaced), from(volume('pv')), from(), from(replaced, volume('old'))]).toEqual([
    { nodeName: 'n1', directory: 'old', pauseSeconds: 0, sizeBytes: 0 },
    'claim data has set no data aside',
    'claim data has set no data aside',
    'the data that claim data has set aside belongs to another volume now',
  ]);
});
