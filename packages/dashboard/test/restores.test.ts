import type { PersistentVolumeClaim } from '@berth/api';
import { type Restore, restoreFromAnnotation, type StoredBackup } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { chosenBackup, restoreState } from '../src/page/model/backup-list.ts';
import { backupHeading } from '../src/page/model/volume-backup.ts';

const nowMs = Date.parse('2026-03-02T12:00:00Z');
const stored = (target: string, name: string, hour: number) =>
  ({ target, name, scope: 'Namespace', time: `2026-03-02T0${hour}:00:00Z` }) as StoredBackup;
const backups = [
  stored('default', 'old', 1),
  stored('default', 'same', 2),
  stored('offsite', 'same', 3),
  stored('offsite', 'new', 4),
];

test.each([
  [{ backup: 'new' }, backups[3]],
  [{ backup: 'same', time: '2026-03-02T03:00:00Z' }, backups[2]],
  [{ backup: 'same', target: 'offsite' }, backups[2]],
  [{ backup: 'new', target: 'default' }, undefined],
  [{ backup: 'deleted' }, undefined],
])('the choice %j gets its own backup, or none', (choice, expected) => {
  expect(chosenBackup(backups, choice)).toBe(expected);
});

const source = JSON.stringify({
  id: 'r',
  target: 'default',
  backup: 'nightly',
  backupUid: 'b',
  namespace: 'shop',
  snapshot: 's',
  directory: '/',
  bytes: 1,
  replaces: 'u1',
  signature: '',
});
const claim = (annotations: object, spec: object) =>
  ({ metadata: { name: 'data', uid: 'u1', annotations }, spec }) as PersistentVolumeClaim;
const saved = claim({ 'berth.dev/last-backup-time': '2026-03-02T03:00:00Z' }, { volumeName: 'v' });

test('a restored claim that no service mounts says so, and counts as one without a backup', () => {
  const unfilled = claim({ [restoreFromAnnotation]: source }, {});
  expect(restoreState(unfilled, [], { nowMs, wasRestoring: true })?.label).toBe('Waits for a service');
  expect(backupHeading([saved, unfilled], nowMs)).toBe('1 of 2 claims backed up');
});

test('a finished restore leaves its result', () => {
  const status = { phase: 'Completed', finishedAt: '2026-03-02T11:00:00Z' };
  const restore = { metadata: {}, spec: { claims: [{ name: 'data', source }] }, status } as unknown as Restore;
  expect(restoreState(saved, [restore], { nowMs, wasRestoring: false })).toEqual({
    health: 'good',
    label: 'Restored 60m ago',
    note: 'from nightly',
  });
  expect(restoreState(saved, [], { nowMs, wasRestoring: true })?.label).toBe('Restored');
  expect(restoreState(saved, [], { nowMs, wasRestoring: false })).toBeUndefined();
});
