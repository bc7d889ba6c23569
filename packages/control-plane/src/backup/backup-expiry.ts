import { type BackupStatus, backupExcludeAnnotation, isBackupFinished, resources } from '@berth/api';
import { expiredBackups, lastGoodBackups, namespacesInProgress, type RetainedCopy } from '@berth/controllers';
import { type CatalogEntry, readManifest } from './backup-catalog.ts';
import { backupsInUse, removeBackups } from './backup-removal.ts';
import { type BackupWork, seriesOf } from './backup-storage.ts';

/** Removes the backups that the schedule of this backup no longer keeps. */
export async function expireBackups(work: BackupWork): Promise<void> {
  const { backup, context, target, writer } = work;
  const { cache } = context.dependencies;
  const series = seriesOf(work);
  const schedule = cache.of(resources.backupSchedules).get(`${series.namespace}/${series.schedule}`);
  if (schedule?.spec.scope !== series.scope || schedule.spec.target !== target.name) return;
  const objects = () => cache.of(resources.backups).list();
  const running = new Set(objects().flatMap((each) => (isBackupFinished(each) ? [] : each.metadata.uid)));
  const own = (await context.exclusively(target.catalog.access.url, () => target.entries()))
    .filter((entry) => Object.entries(series).every(([key, value]) => entry[key as keyof CatalogEntry] === value))
    .filter(({ uid }) => uid === backup.metadata.uid || !running.has(uid))
    .map((entry) => ({ ...entry, isComplete: entry.isComplete && !hasFailedVerification(statusOf(work, entry)) }));
  const expired = expiredBackups(own, schedule.spec.keep);
  if (expired.length === 0) return;
  const lastGood = await lastGoodUids(work, own, expired);
  const needed = backupsInUse(cache).union(lastGood).add(backup.metadata.uid);
  const removed = expired.filter(({ uid }) => !needed.has(uid));
  const busy = () => namespacesInProgress(objects().filter(({ spec }) => spec.target === target.name));
  await removeBackups(context, writer, target, removed, (namespace) => busy().has(namespace));
}

async function lastGoodUids(
  work: BackupWork,
  entries: readonly CatalogEntry[],
  expired: readonly CatalogEntry[],
): Promise<ReadonlySet<string>> {
  const claims = work.context.dependencies.cache.of(resources.persistentVolumeClaims);
  const exists = (key: string): boolean =>
    claims.get(key) !== undefined && claims.get(key)?.metadata.annotations?.[backupExcludeAnnotation] !== 'true';
  const read: (CatalogEntry & { readonly copies: readonly RetainedCopy[] })[] = [];
  const add = async (entry: CatalogEntry): Promise<void> => {
    read.push({ ...entry, copies: await copiesOf(work, entry) });
    read.sort((a, b) => entries.findIndex(({ uid }) => uid === a.uid) - entries.findIndex(({ uid }) => uid === b.uid));
  };
  const kept = (): ReadonlySet<string> => new Set([...lastGoodBackups(read, exists)].map(({ uid }) => uid));
  for (const entry of expired) await add(entry);
  // Each manifest takes a call of restic. Usually the newest one already has a good copy of every claim.
  for (const entry of entries.filter((each) => !expired.includes(each)).toReversed()) {
    if (kept().isDisjointFrom(new Set(expired.map(({ uid }) => uid)))) break;
    await add(entry);
  }
  return kept();
}

function statusOf({ context }: BackupWork, { name, namespace, uid }: CatalogEntry): BackupStatus {
  const object = context.dependencies.cache.of(resources.backups).get(`${namespace}/${name}`);
  return object?.metadata.uid === uid ? (object.status ?? {}) : {};
}

function hasFailedVerification({ conditions = [] }: BackupStatus): boolean {
  return conditions.some(({ status, type }) => type === 'Verified' && status === 'False');
}

async function copiesOf(work: BackupWork, entry: CatalogEntry): Promise<readonly RetainedCopy[]> {
  const { context, target } = work;
  const status = statusOf(work, entry);
  const { volumes = [] } = status;
  // `berth backup verify` records no results of single volumes, so its failure counts for all of them.
  const passed = volumes.some(({ state }) => state === 'VerificationFailed')
    ? volumes.filter(({ state }) => state === 'Verified')
    : [];
  const manifest = await context.exclusively(target.catalog.access.url, () => readManifest(target.catalog, entry));
  return manifest.volumes.map(({ bytes, claim, claimUid, isConsistent, namespace }) => ({
    claim: `${namespace}/${claim}`,
    bytes,
    isConsistent,
    hasFailedVerification: hasFailedVerification(status) && !passed.some((each) => each.claimUid === claimUid),
  }));
}
