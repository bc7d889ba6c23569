import { expect, test } from 'vitest';
import { targetLocation } from '../src/entry/backup.ts';
import { backupProblems } from '../src/health/backup-health.ts';
import type { ListObjects } from '../src/health/health-problem.ts';
import { refusedCopies } from '../src/health/space-health.ts';

function problemsAt(time: string, spec: object, lastSuccessfulTime?: string): readonly string[] {
  const metadata = { name: 'nightly', namespace: 'shop', creationTimestamp: '2026-03-01T12:00:00Z' };
  const schedule = { metadata, spec: { schedule: '0 3 * * *', ...spec }, status: { lastSuccessfulTime } };
  const list = (({ kind }: { kind: string }) =>
    kind === 'BackupSchedule' ? [schedule] : []) as unknown as ListObjects;
  return backupProblems(list, Date.parse(time)).map(({ code, message }) => `${code}: ${message}`);
}

test('a schedule is overdue once two of its times have passed without a complete backup', () => {
  expect(problemsAt('2026-03-03T03:05:00Z', {})).toEqual([]);
  expect(problemsAt('2026-03-03T04:00:00Z', {})).toEqual(['BackupOverdue: no backup has completed yet']);
  expect(problemsAt('2026-03-03T04:00:00Z', { suspend: true })).toEqual([
    'BackupOverdue: no backup has completed yet, and spec.suspend is true',
  ]);
  expect(problemsAt('2026-03-05T03:00:00Z', { suspend: true }, '2026-03-02T03:00:00Z')).toEqual([]);
  expect(problemsAt('2026-03-03T04:00:00Z', {}, '2026-03-02T03:00:00Z')).toEqual([]);
  expect(problemsAt('2026-03-05T03:00:00Z', {}, '2026-03-02T03:00:00Z')).toEqual([
    'BackupOverdue: the last complete backup is 3d old',
  ]);
});

test('a target is a directory, SFTP or S3, and cannot carry options for ssh or a program', () => {
  expect(targetLocation('sftp://jane@[::1]:2222//srv/a')).toEqual({
    kind: 'sftp',
    user: 'jane',
    host: '::1',
    port: '2222',
  });
  expect(targetLocation('sftp:jane@nas.test:/srv/a')).toEqual({
    kind: 'sftp',
    user: 'jane',
    host: 'nas.test',
    port: '22',
  });
  expect(targetLocation('s3:https://s3.test:9000/bucket/a')).toEqual({ kind: 's3' });
  const rejected = [
    'rclone:a:b',
    'relative',
    'sftp:-oProxyCommand=x@h:/a',
    'sftp:u@h x:/a',
    'sftp:u@h:/a\nb',
    's3:https://u:p@h/b',
  ];
  expect(rejected.filter((url) => targetLocation(url) !== undefined)).toEqual([]);
});

test('a schedule that can never run is reported', () => {
  expect(problemsAt('2026-03-02T00:00:00Z', { schedule: '0 3 30 2 *' })).toEqual([
    'BackupOverdue: spec.schedule "0 3 30 2 *" matches no date',
  ]);
});

test('a copy that does not fit is reported at once, with the message of its claim', () => {
  const messages = ['the first copy is not complete', 'the standby copy does not fit: it needs more than 90 MiB'];
  const claims = messages.map((message) => ({ metadata: { name: 'data' }, status: { conditions: [{ message }] } }));
  const list = (({ kind }: { kind: string }) => (kind === 'Event' ? [] : claims)) as unknown as ListObjects;
  expect(refusedCopies(list, 0)).toMatchObject([{ code: 'VolumeCopyRefused', message: messages[1] }]);
});
