import { type ApiObject, resources, safeBackupsAnnotation, safeBackupsOf } from '@berth/api';
import {
  isBackupFinished,
  isRestoreFinished,
  lastBackupAnnotations,
  lastBackupErrorAnnotation,
  lastBackupOf,
  noLastBackup,
  restoreFromAnnotation,
  restoreSourceOf,
} from '@berth/api/backup';
import type { ObjectCache } from '@berth/registry';
import type { Snapshot } from '@berth/restic';
import { type CatalogEntry, isOfCluster, type Manifest, readManifest } from './backup-catalog.ts';
import type { BackupContext, ObjectWriter } from './backup-context.ts';
import { logBasesOf } from './log-choice.ts';
import { expireLog } from './log-expiry.ts';
import { storedData } from './manifest-volumes.ts';
import type { OpenedTarget } from './opened-target.ts';
import { requireOwnership } from './target-owners.ts';

/** Copies without a backup are left by interruptions. Younger ones may belong to a backup that is still running. */
const abandonedAfterMs = 7 * 86_400_000;

/** The UIDs of the backups that claims, images and Restores still wait for. */
export function backupsInUse(cache: Pick<ObjectCache, 'of'>): Set<string> {
  const claims = cache.of(resources.persistentVolumeClaims).list();
  const restores = cache
    .of(resources.restores)
    .list()
    .filter((each) => !isRestoreFinished(each));
  const sources = [
    ...claims.map(({ metadata }) => metadata.annotations?.[restoreFromAnnotation]),
    ...restores.flatMap(({ spec }) => spec.claims.map(({ source }) => source)),
  ];
  const images = cache
    .of(resources.loadedImages)
    .list()
    .filter(({ placement }) => placement?.state !== 'Unused');
  return new Set([
    ...sources.flatMap((text) => restoreSourceOf(text)?.backupUid ?? []),
    ...images.flatMap(({ copies }) => copies?.backup?.backupUid ?? []),
  ]);
}

/**
 * Removes backups from the target, with their Backup objects. A backup disappears before its data does. The data of a
 * namespace that `isBusy` stays until a later removal finds it abandoned.
 */
export async function removeBackups(
  context: BackupContext,
  writer: ObjectWriter,
  target: OpenedTarget,
  removed: readonly CatalogEntry[],
  isBusy: (namespace: string) => boolean = () => false,
): Promise<void> {
  if (removed.length === 0) return;
  const { cache, world } = context.dependencies;
  const [namespaces, logged] = [new Set<string>(), new Set<string>()];
  for (const entry of removed) {
    const { images = [], volumes } = await readManifest(target.catalog, entry);
    for (const { namespace } of [...volumes, ...images]) namespaces.add(namespace);
    for (const volume of volumes)
      if (logBasesOf(volume, { volumes: [volume] }).length > 0) logged.add(volume.namespace);
  }
  const entries = await context.exclusively(target.catalog.access.url, async () => {
    await requireOwnership(context, target);
    await target.catalog.remove(removed.flatMap(({ snapshot, superseded }) => [...superseded, snapshot]));
    return await target.entries();
  });
  const remaining = new Set(entries.map(({ uid }) => uid));
  await replaceLastBackups(context, writer, target, { removed, entries });
  await forgetSafeBackups(context, writer, removed);
  const ended = new Set(removed.map(({ uid }) => uid));
  const running = new Set<string>();
  for (const backup of cache.of(resources.backups).list()) {
    const { uid } = backup.metadata;
    if (ended.has(uid)) await writer.delete(resources.backups, backup);
    else if (backup.status?.phase === 'Failed') ended.add(uid);
    else if (!isBackupFinished(backup)) running.add(uid);
  }
  const failures: unknown[] = [];
  for (const namespace of namespaces) {
    const repository = target.volumes(namespace);
    await context
      .exclusively(repository.access.url, async () => {
        if (isBusy(namespace)) return;
        const snapshots = await repository.snapshots();
        const unused = snapshots.filter(({ tags: { uid }, timeMs }) => {
          if (uid === undefined || remaining.has(uid) || running.has(uid)) return false;
          return ended.has(uid) || timeMs < world.clock.wallMs() - abandonedAfterMs;
        });
        unused.push(...(await unusedImages(context, target, namespace, snapshots)));
        await repository.remove(unused.map(({ id }) => id));
      })
      .catch((error: unknown) => failures.push(error));
  }
  for (const namespace of logged)
    await expireLog(context, target, { namespace, entries, isBusy: isBusy(namespace) }).catch((error: unknown) =>
      failures.push(error),
    );
  if (failures.length > 0) throw failures[0];
}

/** The backups that can have the claim's data. */
function entriesFor({ metadata }: ApiObject, entries: readonly CatalogEntry[]): readonly CatalogEntry[] {
  return entries.filter((entry) => isOfCluster(entry) || entry.namespace === metadata.namespace);
}

/** A claim whose last backup is gone gets the newest one that this target still has for it, or none. */
async function replaceLastBackups(
  { dependencies: { cache } }: BackupContext,
  writer: ObjectWriter,
  target: OpenedTarget,
  { entries, removed }: Readonly<Record<'entries' | 'removed', readonly CatalogEntry[]>>,
): Promise<void> {
  const manifests = new Map<CatalogEntry, Promise<Manifest | undefined>>();
  const read = (entry: CatalogEntry) => readManifest(target.catalog, entry).catch(() => undefined);
  for (const claim of cache.of(resources.persistentVolumeClaims).list()) {
    const last = lastBackupOf(claim);
    if (!entriesFor(claim, removed).some((entry) => entry.name === last?.name && entry.time === last.time)) continue;
    let values: Readonly<Record<string, string | undefined>> = noLastBackup();
    for (const entry of entriesFor(claim, entries).toSorted((a, b) => b.timeMs - a.timeMs)) {
      const manifest = await manifests.getOrInsertComputed(entry, read);
      const saved = manifest?.volumes.find(({ claimUid }) => claimUid === claim.metadata.uid);
      if (saved === undefined) continue;
      const { bytes, inconsistency } = saved;
      const hostPaths = storedData([saved]).paths;
      values = lastBackupAnnotations({ name: entry.name, time: entry.time, bytes, hostPaths, inconsistency });
      break;
    }
    const { [lastBackupErrorAnnotation]: _laterFailure, ...record } = values;
    await writer.annotate(resources.persistentVolumeClaims, claim, record).catch(() => undefined);
  }
}

/** A backup that is gone protects no data. */
async function forgetSafeBackups(
  { dependencies: { cache } }: BackupContext,
  writer: ObjectWriter,
  removed: readonly CatalogEntry[],
): Promise<void> {
  for (const claim of cache.of(resources.persistentVolumeClaims).list()) {
    const own = entriesFor(claim, removed);
    const times = Object.entries(safeBackupsOf(claim) ?? {});
    const left = times.filter(([, time]) => !own.some((entry) => entry.time === time));
    if (left.length === times.length) continue;
    const values = { [safeBackupsAnnotation]: JSON.stringify(Object.fromEntries(left)) };
    await writer.annotate(resources.persistentVolumeClaims, claim, values).catch(() => undefined);
  }
}

/** Backups share the snapshots of images. A running backup may count on one that the catalog does not name yet. */
async function unusedImages(
  context: BackupContext,
  target: OpenedTarget,
  namespace: string,
  snapshots: readonly Snapshot[],
): Promise<readonly Snapshot[]> {
  const images = snapshots.filter(({ tags }) => tags['image'] !== undefined);
  const isStoring = context.dependencies.cache
    .of(resources.backups)
    .list()
    .filter(({ metadata, spec }) => spec.scope === 'Cluster' || metadata.namespace === namespace)
    .some(({ status }) => status?.phase === 'Running' && status.step !== 'Expiring');
  if (images.length === 0 || isStoring) return [];
  const entries = await context.exclusively(target.catalog.access.url, () => target.entries());
  return images.filter(({ id }) => !entries.some((entry) => entry.images?.includes(id)));
}
