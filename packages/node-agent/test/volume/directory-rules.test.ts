import {
  type DirectoryRole,
  localVolumeDriver,
  type PersistentVolume,
  validRole,
  volumeHistoryOf,
  withDirectoryFinding,
  withVolumeHistory,
} from '@berth/api';
import { expect, test } from 'vitest';
import {
  type DirectoryRecord,
  deletedMsOf,
  deletedRecord,
  findingsOf,
  lastVolumeOf,
  mayOverwrite,
  mayRemove,
  mountedRecord,
  mountRefusal,
  movedRecord,
  recordForRole,
  unrecorded,
} from '../../src/volume/records/directory-rules.ts';

const volumeAt = (generation: number, { isCopy = true, uid = 'u' } = {}) =>
  withVolumeHistory({ metadata: { uid } } as PersistentVolume, { generation, isCopy });
const incomplete = { state: 'incomplete' } as const;
const complete = { state: 'complete', taskId: `standby-${(100).toString(36)}-7` } as const;
const used = { state: 'used', volume: 'u', generation: 5 } as const;
const abandoned = { ...used, state: 'abandoned' } as const;
const replaced = { ...abandoned, replacedMs: 1 };
const valid = (generation: number, isCopy = true) => ({ kind: 'valid', volume: 'u', generation, isCopy }) as const;
const former = (generation: number, isReplaced = false) =>
  ({ kind: 'former', volume: 'u', generation, isReplaced }) as const;
const standby = (asOfMs: number) => ({ kind: 'standby', volume: 'u', asOfMs }) as const;

test.each<[DirectoryRecord | undefined, string]>([
  [incomplete, 'deleted moved discarded overwritten'],
  [complete, 'deleted moved discarded overwritten'],
  [unrecorded, 'deleted moved'],
  [mountedRecord(volumeAt(5)), 'deleted'],
  [movedRecord(mountedRecord(volumeAt(5))), 'deleted moved'],
  [abandoned, 'deleted moved'],
  [replaced, 'deleted moved replaced'],
])('%j may be %s', (record, expected) => {
  const reasons = (['deleted', 'moved', 'replaced', 'discarded'] as const).filter((each) => mayRemove(record, each));
  expect([...reasons, ...(mayOverwrite(record) ? ['overwritten'] : [])].join(' ')).toBe(expected);
});

test('the deletion of a volume keeps what pods have written through another', () => {
  const records = [unrecorded, mountedRecord(volumeAt(5)), mountedRecord(volumeAt(0, { uid: 'other' }))];
  expect(records.map((record) => mayRemove(record, 'deleted', { volume: 'u' }))).toEqual([true, true, false]);
});

test.each([
  [complete, 99, false],
  [complete, 100, true],
  [incomplete, 0, true],
  [undefined, 0, true],
])('%j may be destroyed by a state that knows the copies up to %i: %s', (record, knownMs, expected) => {
  expect([mayOverwrite(record, knownMs), mayRemove(record, 'discarded', { knownMs })]).toEqual([expected, expected]);
});

test('a move does not turn a copy into data', () => {
  expect(movedRecord(incomplete)).toBeUndefined();
});

test('a pod mounts neither an abandoned directory nor an incomplete copy, unless a user has adopted it', () => {
  expect(mountRefusal(abandoned, volumeAt(4))).toContain('is older than the record');
  expect(mountRefusal(incomplete, volumeAt(4))).toContain('names an incomplete copy');
  expect(mountRefusal(abandoned, volumeAt(6))).toBeUndefined();
  expect(mountRefusal(abandoned, volumeAt(0, { uid: 'other' }))).toBeUndefined();
  expect(mountRefusal(incomplete, volumeAt(4, { isCopy: false }))).toBeUndefined();
  for (const record of [used, complete, unrecorded, undefined])
    expect(mountRefusal(record, volumeAt(5))).toBeUndefined();
});

test('a pod mounts no locked volume', () => {
  const restoring = { ...volumeAt(5), metadata: { annotations: { 'berth.dev/restoring': '{}' } } };
  expect(mountRefusal(used, restoring)).toBe('is being restored from a backup');
  expect(mountRefusal(used, withVolumeHistory(volumeAt(5), { generation: 5, conflict: { generation: 6 } }))).toContain(
    'latest data',
  );
});

test.each<[DirectoryRecord, DirectoryRole, DirectoryRecord | undefined]>([
  [complete, standby(100), undefined],
  [complete, valid(5), used],
  [incomplete, valid(5), undefined],
  [abandoned, valid(4), undefined],
  [replaced, valid(6), { ...used, generation: 6 }],
  [unrecorded, former(5), abandoned],
  [abandoned, former(5, true), { ...abandoned, replacedMs: 9 }],
  [replaced, former(5, true), replaced],
  [replaced, former(6), { ...abandoned, generation: 6 }],
  [used, former(4, true), undefined],
  [incomplete, former(5), undefined],
  [{ ...used, volume: 'other' }, former(6, true), undefined],
])('%j with the role %j becomes %j', (record, role, expected) => {
  expect(recordForRole(record, role, 9)).toStrictEqual(expected);
});

test.each<[DirectoryRecord | undefined, DirectoryRole | undefined, string]>([
  [complete, standby(100), 'complete'],
  [complete, standby(101), 'lost'],
  [undefined, standby(100), 'lost'],
  [incomplete, standby(100), 'lost'],
  [used, standby(100), 'lost used'],
  [incomplete, valid(5), 'incomplete'],
  [incomplete, valid(5, false), ''],
  [incomplete, undefined, ''],
  [used, valid(5), ''],
  [used, undefined, 'used'],
  [{ ...used, generation: 0 }, undefined, 'used'],
  [{ ...used, generation: 0 }, valid(0), ''],
  [{ ...used, volume: 'other' }, valid(5), 'used'],
  [abandoned, valid(4), 'abandoned'],
  [abandoned, former(5), ''],
  [unrecorded, undefined, ''],
  [{ ...unrecorded, generation: 1 }, undefined, ''],
])('%j with the role %j is reported as "%s"', (record, role, expected) => {
  expect(
    findingsOf('d', record, role)
      .map(({ state }) => state)
      .join(' '),
  ).toBe(expected);
});

test('a snapshot gets no record, and is reported only if it is missing', () => {
  const role = { kind: 'snapshot', volume: 'u', taskId: 't' } as const;
  expect([recordForRole(unrecorded, role, 0), findingsOf('d', unrecorded, role)]).toEqual([undefined, []]);
  expect(findingsOf('d', undefined, role)).toEqual([{ directory: 'd', volume: 'u', taskId: 't', state: 'missing' }]);
});

test('a claim that is provisioned again does not ignore the directories of its earlier volume', () => {
  const name = 'pvc-00000000-0000-4000-8000-000000000000';
  const provisioned = (volumeHandle: string): PersistentVolume => ({
    ...volumeAt(0),
    metadata: { name, uid: 'new' },
    spec: { csi: { driver: localVolumeDriver, volumeHandle, volumeAttributes: { node: 'a' } } },
  });
  const again = provisioned(name);
  const conflict = (nodeName: string, directory: string, record: object, volume = again) =>
    volumeHistoryOf(withDirectoryFinding(volume, nodeName, { ...used, ...record, directory })).conflict;
  expect(mountRefusal(abandoned, again)).toContain('is older than the record');
  expect(recordForRole(abandoned, validRole(again), 0)).toBeUndefined();
  expect(conflict('a', name, abandoned)).toEqual({ generation: 5 });
  expect(conflict('a', `${name}-restored`, used)?.newer?.directory).toBe(`${name}-restored`);
  expect(conflict('b', name, { generation: 0 })?.newer?.nodeName).toBe('b');
  expect(mountRefusal(used, again) ?? conflict('a', name, used) ?? conflict('b', 'other', used)).toBeUndefined();
  for (const chosen of [provisioned(`${name}-7`), withVolumeHistory(again, { generation: 6 })])
    expect(mountRefusal(abandoned, chosen) ?? conflict('b', name, used, chosen)).toBeUndefined();
});

test("a deleted volume's data stays under its UID, until another volume takes it over", () => {
  const deleted = { ...used, mountedAs: 'u', replacedMs: 9 };
  expect(deletedRecord({ ...used, mountedAs: 'u' }, 'u', 9)).toEqual(deleted);
  for (const other of [complete, { ...used, isEphemeral: true }, { ...used, mountedAs: 'other' }])
    expect(deletedRecord(other, 'u', 9)).toBeUndefined();
  expect([deleted, replaced, used].map(deletedMsOf)).toEqual([9, undefined, undefined]);
  expect([used, { ...used, mountedAs: 'other' }, abandoned].map(lastVolumeOf)).toEqual(['u', 'other', undefined]);
  expect(recordForRole(deleted, valid(5), 10)).toBeUndefined();
  expect(recordForRole(deleted, { ...valid(7), volume: 'next' }, 10)).toEqual({
    state: 'used',
    volume: 'next',
    mountedAs: 'next',
    generation: 7,
  });
});
