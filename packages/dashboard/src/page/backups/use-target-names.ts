import { type Backup, type BackupSchedule, type BackupTarget, mayUseTarget } from '@berth/api/backup';
import { useListable } from '../cluster/listable.ts';
import { allKnown, isForbidden, type Known, known, mapKnown } from '../model/known.ts';

/** The targets that a namespace may use. Its user may not list them, and so gets the default one and those in use. */
export function useTargetNames(namespace: string | undefined): Known<readonly string[]> {
  const targets = useListable<BackupTarget>('backuptargets.berth.dev', undefined);
  const isHidden = isForbidden(targets);
  const backups = useListable<Backup>(isHidden ? 'backups.berth.dev' : '', namespace);
  const schedules = useListable<BackupSchedule>(isHidden ? 'backupschedules.berth.dev' : '', namespace);
  if (!isHidden)
    return mapKnown(targets, (all) =>
      all
        .filter((each) => namespace === undefined || mayUseTarget(each, namespace))
        .map(({ metadata }) => metadata.name),
    );
  if (isForbidden(backups) || isForbidden(schedules)) return known(['default']);
  return mapKnown(allKnown({ backups, schedules }), (all) => [
    ...new Set(['default', ...[...all.backups, ...all.schedules].map(({ spec }) => spec.target)]),
  ]);
}
