import type { PersistentVolumeClaim } from '@berth/api';
import { expect, test } from 'vitest';
import { standbyCopy, volumeBackup } from '../src/page/model/volume-backup.ts';

const nowMs = Date.parse('2026-03-02T12:00:00Z');
const stored = { 'berth.dev/last-backup': 'nightly', 'berth.dev/last-backup-time': '2026-03-02T03:00:00Z' };
const claim = (annotations: Record<string, string>, more: object = {}): PersistentVolumeClaim => ({
  apiVersion: 'v1',
  kind: 'PersistentVolumeClaim',
  metadata: { name: 'data', annotations },
  spec: { volumeName: 'v' },
  ...more,
});

test.each([
  [claim(stored), 'good', '9h ago'],
  [claim({}), 'bad', 'No backup'],
  [claim({ ...stored, 'berth.dev/last-backup-inconsistency': 'no space' }), 'waiting', 'Inconsistent, 9h ago'],
  [claim({ ...stored, 'berth.dev/last-backup-error': 'the hook failed' }), 'bad', 'Failed, last 9h ago'],
  [claim({ 'berth.dev/exclude-from-backup': 'true' }), 'ended', 'Excluded'],
  [claim({}, { spec: {} }), 'ended', 'No data yet'],
])('the backup state of claim %# is %s', (object, health, label) => {
  expect(volumeBackup(object, nowMs)).toMatchObject({ health, label });
});

test.each([
  [{}, 'No data'],
  [{ 'berth.dev/backup-host-directories': '["/srv/data"]' }, 'No backup'],
])('the backup of an empty claim that pins a service does not count, with %j', (annotations, label) => {
  const labels = { 'berth.dev/stack': 'shop' };
  const metadata = { name: 'db-node-59d675c657', labels, annotations: { ...stored, ...annotations } };
  const spec = { volumeName: 'v', resources: { requests: { storage: '1Mi' } } };
  expect(volumeBackup(claim({}, { metadata, spec }), nowMs).label).toBe(label);
});

test('the size is known only if the backup recorded it', () => {
  expect(volumeBackup(claim({ ...stored, 'berth.dev/last-backup-bytes': '2048' }), nowMs).last?.bytes).toBe(2048);
  expect(volumeBackup(claim(stored), nowMs).last?.bytes).toBeUndefined();
});

test('a standby copy is stale at twice its interval', () => {
  const labelAt = (lastProbeTime: string) => {
    const status = { conditions: [{ type: 'berth.dev/Standby', status: 'True', reason: 'Consistent', lastProbeTime }] };
    return standbyCopy(claim({ 'berth.dev/standby-interval': '5m' }, { status }), nowMs)?.label;
  };
  expect(['2026-03-02T11:51:00Z', '2026-03-02T11:49:00Z'].map(labelAt)).toEqual(['9m old', 'Stale, 11m old']);
  expect(standbyCopy(claim({}), nowMs)).toBeUndefined();
});

test('a recent standby copy is not good if it is older than a restore', () => {
  const condition = { type: 'berth.dev/Standby', status: 'True', reason: 'OlderThanRestore' };
  const status = { conditions: [{ ...condition, lastProbeTime: '2026-03-02T11:59:00Z' }] };
  expect(standbyCopy(claim({ 'berth.dev/standby-interval': '5m' }, { status }), nowMs)?.health).toBe('bad');
});
