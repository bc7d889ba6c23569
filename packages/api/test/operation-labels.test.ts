import { expect, test } from 'vitest';
import { type Kind, prepareForCreate, resources } from '../src/index.ts';

function labelsOfNew(kind: Kind): object {
  const object = { apiVersion: kind.apiVersion, kind: kind.kind, metadata: { name: 'a', labels: { team: 'shop' } } };
  prepareForCreate(kind, object);
  return object.metadata.labels;
}

test.each(['backups', 'drills', 'nodeMaintenances', 'restores', 'stackMoves', 'storageConversions'] as const)(
  'Velero skips %s, which would run again after its restore',
  (name) => expect(labelsOfNew(resources[name])).toEqual({ team: 'shop', 'velero.io/exclude-from-backup': 'true' }),
);

test('Velero backs up schedules', () => expect(labelsOfNew(resources.backupSchedules)).toEqual({ team: 'shop' }));
