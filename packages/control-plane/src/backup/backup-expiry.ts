import { isExcludedClaim, isWithin, resources } from '@berth/api';
import { type BackupStatus, hostDirectoriesOf, isBackupFinished } from '@berth/api/backup';
import { expiredBackups, lastGoodBackups, namespacesInProgress, type RetainedCopy } from '@berth/controllers';
import { type CatalogEntry, readManifest } from './backup-catalog.ts';
import { backupsInUse, removeBackups } from './backup-removal.ts';
import {
  BackupLimitError,
  type BackupWork,
  countedBackups,
  limitText,
  openCatalog,
  precedesRecovery,
  scheduleOf,
  seriesOf,
} from './backup-storage.ts';
import { storedData } from './manifest-volumes.ts';
import { findTarget } from './opened-target.ts';

/** Earlier removals may have been interrupted, or the retention lowered. A schedule then catches up, or it would never run again. */
export async function openWithRoom(work: BackupWork): Promise<void> {
  try {
    await openCatalog(work);
  } catch (error) {
    if (!(error instanceof BackupLimitError) || scheduleOf(work) === undefined) throw error;
    await expireBackups(work);
    await openCatalog(work);
  }
}

/** Removes the backups that the schedule of this backup no longer keeps. Resolves with a warning if too many remain. */
export async function expireBackups(work: BackupWork): Promise<string | undefined> {
  const { backup, context, target, writer } = work;
  const { cache } = context.dependencies;
  const series = seriesOf(work);
  const keep = scheduleOf(work)?.spec.keep;
  if (keep === undefined) return undefined;
  const objects = () => cache.of(resources.backups).list();
  const running = new Set(objects().flatMap((each) => (isBackupFinished(each) ? [] : each.metadata.uid)));
  const all = await context.exclusively(target.catalog.access.url, () => target.entries());
  const scheduled = all.filter((entry) =>
    Object.entries(series).every(([key, value]) => entry[key as keyof CatalogEntry] === value),
  );
  const own = scheduled
    .filter(({ isAbandoned }) => isAbandoned !== true)
    .filter(({ uid }) => uid === backup.metadata.uid || !running.has(uid))
    .map((entry) => ({ ...entry, isComplete: countsAsComplete(work, entry) }));
  const expired = await removable(work, own, expiredBackups(own, keep));
  const busy = () => namespacesInProgress(objects().filter(({ spec }) => spec.target === target.name));
  const inUse = backupsInUse(cache);
  const removed = expired.filter(({ uid }) => !inUse.has(uid));
  await removeBackups(context, writer, target, removed, (namespace) => busy().has(namespace));
  const count = countedBackups(work, all).length - countedBackups(work, removed).length;
  const limit = findTarget(cache, target.name).spec.namespaceBackupsMax;
  return series.scope !== 'Cluster' && count > limit ? limitText(count, limit, target.name) : undefined;
}

/** An omission may last, so it must not stop the rotation. The last good copy of each host path stays all the same. */
function countsAsComplete(work: BackupWork, entry: CatalogEntry): boolean {
  return (entry.isComplete || entry.hasOnlyOmissions === true) && !hasFailedVerification(statusOf(work, entry));
}

/** The candidates that no claim waits for, and that have no last good copy. */
async function removable(
  work: BackupWork,
  entries: readonly CatalogEntry[],
  candidates: readonly CatalogEntry[],
): Promise<readonly CatalogEntry[]> {
  const needed = backupsInUse(work.context.dependencies.cache).add(work.backup.metadata.uid);
  const untried = candidates.filter((entry) => !needed.has(entry.uid) && !precedesRecovery(work, entry));
  const lastGood = await lastGoodUids(work, entries, untried);
  return untried.filter(({ uid }) => !lastGood.has(uid));
}

async function lastGoodUids(
  work: BackupWork,
  entries: readonly CatalogEntry[],
  expired: readonly CatalogEntry[],
): Promise<ReadonlySet<string>> {
  const claims = work.context.dependencies.cache
    .of(resources.persistentVolumeClaims)
    .list()
    .filter((claim) => !isExcludedClaim(claim));
  const names = new Set(claims.map(({ metadata }) => `${metadata.namespace}/${metadata.name}`));
  const paths = claims.flatMap((claim) =>
    hostDirectoriesOf(claim).map((path) => `${claim.metadata.namespace} ${path}`),
  );
  const exists = (key: string): boolean => names.has(key) || paths.some((path) => isWithin(path, key));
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
  return manifest.volumes.flatMap((volume) => {
    const { claim, claimUid, hostDirectories = [], isConsistent, namespace, omittedPaths = [] } = volume;
    const isFailed = hasFailedVerification(status) && !passed.some((each) => each.claimUid === claimUid);
    const quality = { isConsistent, hasFailedVerification: isFailed };
    const ofPaths = hostDirectories.map(({ bytes, path }) => ({
      ...{ ...quality, claim: `${namespace} ${path}`, bytes },
      lacksPart: omittedPaths.some((each) => isWithin(path, each.path)),
    }));
    return [{ ...quality, claim: `${namespace}/${claim}`, bytes: storedData([volume]).bytes }, ...ofPaths];
  });
}
