import { deepEqual, resources } from '@berth/api';
import { type BackupSchedule, type BackupTarget, raiseLimitAdvice } from '@berth/api/backup';
import { decodeStored } from '../contract/stored-object.ts';
import { storageKey } from '../stored/resource-key.ts';
import type { AdmissionStep } from './admission-step.ts';

/** A schedule never deletes what it is to keep, so one that keeps more than its target allows would stop. */
export const backupScheduleLimit: AdmissionStep = {
  name: 'backup-schedule-limit',
  appliesTo: ({ resource }, operation) =>
    resource === resources.backupSchedules.resource && (operation === 'create' || operation === 'update'),
  async admit(draft, { before, reader }, errors) {
    const { keep, scope, suspend, target } = draft['spec'] as BackupSchedule['spec'];
    if (scope === 'Cluster' || suspend === true || deepEqual(draft['spec'], before?.['spec'])) return;
    const stored = await reader.get(storageKey(resources.backupTargets, { name: target }));
    const limit = stored && decodeStored<BackupTarget>(stored).spec.namespaceBackupsMax;
    // The newest backup counts for every period.
    const count = Object.values(keep).reduce((sum, each) => sum + Math.max(0, each - 1), 1);
    if (limit === undefined || count <= limit) return;
    const found = `keeps up to ${count} backups, but the target ${target} allows ${limit} for each namespace`;
    errors.forbidden('spec.keep', `${found}: keep fewer. ${raiseLimitAdvice(target, 2 * count)}`);
  },
};
