import { directoryCreatedAnnotation, localVolumeDriver, volumeHistoryOf, withVolumeHistory } from '@berth/api';
import { restoringAnnotation } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { type DeletionEvidence, reattachment } from '../../src/volume-copy/reattachment-rules.ts';

type Volume = DeletionEvidence['last'];

function claim(uid: string, volumeName?: string, phase = 'Bound', storage = '1Gi'): DeletionEvidence['past'] {
  const spec = { volumeName, resources: { requests: { storage } } };
  return { metadata: { namespace: 'shop', name: 'db', uid }, spec, status: { phase } } as never;
}

function volume(name: string, claimUid: string, spec = {}, metadata = {}): Volume {
  const csi = { driver: localVolumeDriver, volumeHandle: name, volumeAttributes: { node: 'n1' } };
  return {
    metadata: { name, uid: `uid-${name}`, annotations: made, ...metadata },
    spec: {
      csi,
      capacity: { storage: '2Gi' },
      claimRef: { uid: claimUid },
      persistentVolumeReclaimPolicy: 'Delete',
      ...spec,
    },
  } as never;
}

const made = { [directoryCreatedAnnotation]: 'yes' };
const retain = { persistentVolumeReclaimPolicy: 'Retain' };
const location = { nodeName: 'n1', directory: 'old' };
const last = volume('old', 'past');
const foreign = volume('old', 'past', { csi: undefined });
const stranger = volume('old', 'stranger');
const rebound = { present: claim('present', 'new'), volumes: [volume('new', 'present')] };
const adopting = (each: Volume) => withVolumeHistory(each, { generation: 0, adoption: location });
const decide = (changes: Partial<DeletionEvidence>) =>
  reattachment({
    last,
    past: claim('past', 'old'),
    present: claim('present', 'old', 'Pending'),
    volumes: [volume('unrelated', 'stranger')],
    node: {} as never,
    directory: { directory: 'old', volumeUid: 'uid-old' },
    at: 3,
    nowMs: 7,
    ...changes,
  });

test.each<[string, Partial<DeletionEvidence>, RegExp]>([
  ['no claim has the name', { present: undefined }, /^kept/],
  [
    'no claim has the name, and the volume is retained',
    { present: undefined, volumes: [volume('old', 'past', retain)] },
    /^kept/,
  ],
  ['the volume is not local', { last: foreign, volumes: [foreign] }, /^external/],
  ['a volume that was not local is gone', { last: foreign }, /^gone/],
  ['the claim only named the volume of another', { last: stranger }, /^gone/],
  ['another claim has the volume', { last: stranger, volumes: [stranger] }, /^external/],
  ['another claim has a volume of that name', { volumes: [volume('old', 'stranger', retain)] }, /^gone/],
  [
    'another volume is adopting the directory',
    { volumes: [adopting(volume('v', 'stranger')), volume('w', 'x')] },
    /^gone/,
  ],
  ['another volume has used the directory', { directory: { directory: 'old', volumeUid: 'other' } }, /^gone/],
  ['the directory has no owner', { directory: { directory: 'old' } }, /^blocked.*cannot confirm/],
  ['the directory is missing', { directory: 'missing' }, /^gone/],
  ['the node does not respond', { directory: 'unknown' }, /^blocked.*not available/],
  ['the node was removed', { node: undefined }, /^gone/],
  ['no pod mounted the volume', { last: volume('old', 'past', {}, { annotations: {} }) }, /^unused/],
  ['the volume is about to be deleted', { volumes: [last] }, /^pending/],
  [
    'the volume is being deleted',
    { volumes: [volume('old', 'past', retain, { deletionTimestamp: 'now' })] },
    /^pending/,
  ],
  ['a retained volume has a successor', { ...rebound, volumes: [volume('old', 'past', retain)] }, /^blocked/],
  ['the present volume is missing', { ...rebound, volumes: [] }, /^blocked/],
  [
    'the present volume is not local',
    { ...rebound, volumes: [volume('new', 'present', { csi: undefined })] },
    /^blocked/,
  ],
  [
    'the present volume is locked',
    { ...rebound, volumes: [volume('new', 'present', {}, { annotations: { [restoringAnnotation]: 'x' } })] },
    /^blocked/,
  ],
  ['the switch is requested', { ...rebound, volumes: [adopting(volume('new', 'present'))] }, /^pending/],
  ['the switch is done', { ...rebound, volumes: [volume('new', 'present', { csi: last.spec?.csi })] }, /^attached/],
  ['the binding is not complete', { volumes: [volume('old', 'present')] }, /^pending/],
  ['another volume was bound first', { ...rebound, volumes: [volume('old', 'present')] }, /^pending/],
  ['the data expired during the restore', { volumes: [volume('old', 'present')], directory: 'missing' }, /^gone/],
  [
    'the restored volume has moved',
    {
      present: claim('present', 'old'),
      volumes: [volume('moved', 'present', {}, { name: 'old' })],
      directory: 'missing',
    },
    /^attached/,
  ],
])('nothing is written if %s', (_, changes, expected) => {
  const { message, state, write } = decide(changes);
  expect([`${state}: ${message}`, write]).toEqual([expect.stringMatching(expected), undefined]);
});

test('the volume is created again for the UID of the present claim, without its locks', () => {
  const annotations = { ...made, note: 'kept', [restoringAnnotation]: 'x' };
  const { write = last } = decide({ last: volume('old', 'past', {}, { annotations }) });
  expect(write).toMatchObject({
    metadata: {
      name: 'old',
      annotations: { ...made, note: 'kept' },
      finalizers: ['kubernetes.io/pv-protection', 'folder.berth.dev/data'],
    },
    spec: { ...last.spec, claimRef: { uid: 'present' } },
  });
  expect([write.metadata.uid, write.metadata.annotations?.[restoringAnnotation]]).toEqual([undefined, undefined]);
  expect(volumeHistoryOf(write)).toEqual({ generation: 7, settled: 7, isCopy: false });
  expect(decide({ present: claim('present', undefined, 'Pending', '3Gi') }).write?.spec?.capacity).toEqual({
    storage: '3Gi',
  });
});

test('a retained volume is bound again, and a present volume switches', () => {
  expect(decide({ volumes: [volume('old', 'past', retain)] }).write).toMatchObject({
    metadata: { uid: 'uid-old' },
    spec: { ...retain, claimRef: { uid: 'present' } },
  });
  const { write = last } = decide({ ...rebound, volumes: [volume('new', 'present', {}, { annotations: {} })] });
  expect(volumeHistoryOf(write).adoption).toEqual({ ...location, isRestore: true });
  expect(write.metadata.annotations?.[directoryCreatedAnnotation]).toBeDefined();
});
