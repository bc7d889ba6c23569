import type { Backup, StoredBackup } from '@berth/api/backup';
import { expect, test } from 'vitest';
import { list, printBackups } from '../src/backup/backups.ts';
import { recordingTerminal } from './cluster-fixture.ts';

const stored: StoredBackup = {
  ...{ name: 'nightly', namespace: 'shop', scope: 'Namespace', schedule: '', target: 'default' },
  ...{ time: '2026-01-02T03:00:00Z', isComplete: true, volumes: 2, bytes: 2048, snapshot: 'abc' },
};
const failed = {
  metadata: { name: 'manual', namespace: 'kube-system', creationTimestamp: '2026-01-01T00:00:00Z' },
  spec: { scope: 'Cluster', target: 'default' },
  status: { phase: 'Failed', message: 'the disk is full' },
} as Backup;

test('berth backup list shows stored and failed backups, oldest first, as a table or as JSON', () => {
  const terminal = recordingTerminal();
  printBackups(terminal, {}, [stored], [failed]);
  expect(terminal.take().out.slice(1)).toEqual([
    expect.stringMatching(/^manual +cluster +2026-01-01T00:00:00Z +Failed +- +- +the disk is full$/),
    expect.stringMatching(/^nightly +namespace\/shop +2026-01-02T03:00:00Z +Completed +2 +2/),
  ]);
  printBackups(terminal, { output: 'json' }, [stored], [failed]);
  expect(JSON.parse(terminal.take().out.join('\n')).items).toMatchObject([
    { name: 'manual', scope: 'Cluster', state: 'Failed', note: 'the disk is full' },
    { name: 'nightly', namespace: 'shop', state: 'Completed', volumes: 2, bytes: 2048 },
  ]);
});

test('an empty list of a namespace does not claim that no backups exist', async () => {
  const terminal = recordingTerminal();
  const client = { json: async () => ({ items: [] }) } as never;
  await list(client, terminal, { namespace: 'shop', target: 'default' });
  expect(terminal.take().out).toEqual([
    'No backups of the namespace shop are visible to you in the target default. Those of an earlier namespace with this name, if any, are visible only to administrators.',
  ]);
  await list(client, terminal, { namespace: 'shop', target: 'default', output: 'json' });
  expect(JSON.parse(terminal.take().out.join('\n'))).toEqual({ items: [] });
  await list(client, terminal, { target: 'default' });
  expect(terminal.take().out).toEqual(['There are no backups.']);
});
