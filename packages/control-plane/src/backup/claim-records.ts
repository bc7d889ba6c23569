import { ownVolume, resources, safeBackupsAnnotation, safeBackupsOf } from '@berth/api';
import {
  type BackupVolume,
  lastBackupAnnotations,
  lastBackupErrorAnnotation,
  lastBackupTimeAnnotation,
} from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import type { BackupWork } from './backup-storage.ts';
import { storedData } from './manifest-volumes.ts';

/** Records the result on its claim. Never rejects: the claim may have been deleted meanwhile, or a webhook may reject the change. */
export async function annotateClaim(
  { backup, context, target, writer }: BackupWork,
  volume: BackupVolume,
): Promise<void> {
  const { persistentVolumeClaims } = resources;
  const { startedAt = '' } = backup.status ?? {};
  const claim = context.dependencies.cache.of(persistentVolumeClaims).get(`${volume.namespace}/${volume.claim}`);
  if (claim?.metadata.uid !== volume.claimUid) return;
  const recordedAt = claim.metadata.annotations?.[lastBackupTimeAnnotation] ?? '';
  const isLater = (time: string): boolean =>
    time > startedAt && (parseTime(time) ?? Number.NaN) <= context.dependencies.world.clock.wallMs();
  const parts = [ownVolume, ...(volume.hostPaths ?? [])];
  const earlier = Object.entries(safeBackupsOf(claim) ?? {}).filter(([part]) => parts.includes(part));
  // A path without a copy holds no data, unless it was omitted.
  const safe = parts
    .filter((part) => !volume.omittedPaths?.some(({ path }) => path === part))
    .filter((part) => {
      const hasCopy = part === ownVolume || volume.hostDirectories?.some(({ path }) => path === part);
      return !hasCopy || !target.isDirectory || volume.onOtherDisk?.includes(part);
    });
  const times = [...earlier, ...safe.map((part) => [part, startedAt]), ...earlier.filter(([, time]) => isLater(time))];
  const disks = volume.state === 'Stored' && { [safeBackupsAnnotation]: JSON.stringify(Object.fromEntries(times)) };
  const values =
    volume.state === 'Failed'
      ? { [lastBackupErrorAnnotation]: volume.message }
      : lastBackupAnnotations({
          name: backup.metadata.name,
          time: startedAt,
          bytes: volume.bytes ?? 0,
          hostPaths: storedData([volume]).paths,
          inconsistency: volume.consistency === 'Inconsistent' ? volume.inconsistency : undefined,
          pauseWarning: volume.pauseWarning,
        });
  // A slow backup to a remote target still counts when a later one to a local target has overtaken it.
  await writer
    .annotate(persistentVolumeClaims, claim, { ...(!isLater(recordedAt) && values), ...disks })
    .catch(() => undefined);
}
