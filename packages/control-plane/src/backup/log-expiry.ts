// Removes the archived log that no restore needs. Nodes only add to a target, because their keys may be unable to delete.
import { expiredLog, storedBases, storedBatches } from '@berth/api/archive';
import { ResticError } from '@berth/restic';
import { type CatalogEntry, isOfCluster } from './backup-catalog.ts';
import type { BackupContext } from './backup-context.ts';
import type { OpenedTarget } from './opened-target.ts';

/** `entries` are all backups of the target. While `isBusy`, the repository of the volumes is left to a running backup. */
export async function expireLog(
  context: BackupContext,
  target: OpenedTarget,
  { entries, isBusy, namespace }: Readonly<{ namespace: string; entries: readonly CatalogEntry[]; isBusy: boolean }>,
): Promise<void> {
  const [log, volumes] = [target.volumes(namespace, 'log'), target.volumes(namespace)];
  const times = entries.filter((each) => isOfCluster(each) || each.namespace === namespace).map(({ timeMs }) => timeMs);
  await context.exclusively(log.access.url, async () => {
    const snapshots = await log.snapshots().catch((error: unknown) => {
      if (!(error instanceof ResticError && error.failure === 'no-repository')) throw error;
      return [];
    });
    if (snapshots.length === 0) return;
    const stored = { batches: storedBatches(snapshots), bases: storedBases(await volumes.snapshots()) };
    const { bases, batches } = expiredLog(stored, times, context.dependencies.world.clock.wallMs());
    // The log goes last, because its repository leads the next removal to the bases.
    if (bases.length > 0 && isBusy) return;
    if (bases.length > 0)
      await context.exclusively(volumes.access.url, () => volumes.remove(bases.map(({ snapshot }) => snapshot)));
    if (batches.length > 0) await log.remove(batches.map(({ snapshot }) => snapshot));
  });
}
