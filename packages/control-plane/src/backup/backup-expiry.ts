import { resources } from '@berth/api';
import { type BackupStatus, backupExcludeAnnotation, isBackupFinished } from '@berth/api/backup';
import {
  expiredBackups,
  lastGoodBackups,
  namespacesInProgress,
  type RetainedCopy,
  rotationMargin,
  rotationOrder,
  seriesLengthMax,
} from '@berth/controllers';
import { type CatalogEntry, readManifest } from './backup-catalog.ts';
import { ownEpoch, ownHistory } from './backup-epochs.ts';
import { backupsInUse, removeBackups } from './backup-removal.ts';
import {
  BackupLimitError,
  type BackupWork,
  countedBackups,
  openCatalog,
  precedesRecovery,
  scheduleOf,
  seriesOf,
} from './backup-storage.ts';
import { storedData } from './manifest-volumes.ts';
import { findTarget } from './opened-target.ts';

/** Earlier removals may have been interrupted, or the limit lowered. A schedule then catches up, or it would never run again. */
export async function openWithRoom(work: BackupWork): Promise<void> {
  try {
    await openCatalog(work);
  } catch (error) {
    if (!(error instanceof BackupLimitError) || scheduleOf(work) === undefined) throw error;
    await expireBackups(work, 'overdue');
    await openCatalog(work);
  }
}

/**
 * Removes the backups that the schedule of this backup no longer keeps, or that exceed the limit of its namespace.
 * Resolves with a note on the latter.
 */
export async function expireBackups(
  work: BackupWork,
  occasion: 'stored' | 'overdue' = 'stored',
): Promise<string | undefined> {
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
  const own = ownHistory(scheduled, await ownEpoch(context))
    .filter(({ uid }) => uid === backup.metadata.uid || !running.has(uid))
    .map((entry) => ({ ...entry, isComplete: entry.isComplete && !hasFailedVerification(statusOf(work, entry)) }));
  const expired = await removable(work, own, expiredBackups(own, keep), own.length);
  const added = own.find(({ uid }) => uid === backup.metadata.uid);
  const candidates = rotationOrder(own, keep)
    .filter((entry) => !expired.includes(entry))
    .filter((entry) => occasion === 'overdue' || (added !== undefined && (added.isComplete || !entry.isComplete)));
  const excess = countedBackups(work, own).length - expired.length - lengthMax(work, all, occasion);
  // A catch-up that cannot make room removes nothing early.
  const found = await removable(work, own, candidates, excess);
  const rotated = occasion === 'overdue' && found.length < excess ? [] : found;
  const busy = () => namespacesInProgress(objects().filter(({ spec }) => spec.target === target.name));
  const inUse = backupsInUse(cache);
  const removed = [...expired, ...rotated].filter(({ uid }) => !inUse.has(uid));
  await removeBackups(context, writer, target, removed, (namespace) => busy().has(namespace));
  return rotated.length === 0
    ? undefined
    : `removed ${rotated.length} of the schedule's backups early, because of spec.namespaceBackupsMax of the target`;
}

/** How many backups the schedule may keep. */
function lengthMax(work: BackupWork, entries: readonly CatalogEntry[], occasion: 'stored' | 'overdue'): number {
  const { cache } = work.context.dependencies;
  const { namespace, schedule, scope } = seriesOf(work);
  const backupsMax = findTarget(cache, work.target.name).spec.namespaceBackupsMax;
  // A limit of 0 forbids new backups, so nothing makes room for them.
  if (scope === 'Cluster' || backupsMax === 0) return Number.POSITIVE_INFINITY;
  const others = countedBackups(work, entries).filter((entry) => entry.schedule !== schedule);
  if (occasion === 'overdue') return backupsMax + rotationMargin - 1 - others.length;
  const rotating = others.filter((entry) => {
    const spec = cache.of(resources.backupSchedules).get(`${namespace}/${entry.schedule}`)?.spec;
    return spec?.target === work.target.name && spec.suspend !== true;
  });
  const otherSeries = [...Map.groupBy(rotating, (entry) => entry.schedule).values()].map(({ length }) => length);
  return seriesLengthMax({ backupsMax, fixed: others.length - rotating.length, otherSeries });
}

/** The first `count` candidates that no claim waits for, and that have no last good copy. */
async function removable(
  work: BackupWork,
  entries: readonly CatalogEntry[],
  candidates: readonly CatalogEntry[],
  count: number,
): Promise<readonly CatalogEntry[]> {
  const needed = backupsInUse(work.context.dependencies.cache).add(work.backup.metadata.uid);
  const untried = candidates.filter((entry) => !needed.has(entry.uid) && !precedesRecovery(work, entry));
  const found: CatalogEntry[] = [];
  while (found.length < count && untried.length > 0) {
    const next = untried.splice(0, count - found.length);
    const lastGood = await lastGoodUids(work, entries, next);
    found.push(...next.filter(({ uid }) => !lastGood.has(uid)));
  }
  return found;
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
  return manifest.volumes.map(({ claim, claimUid, isConsistent, namespace, ...copy }) => ({
    claim: `${namespace}/${claim}`,
    bytes: storedData([copy]).bytes,
    isConsistent,
    hasFailedVerification: hasFailedVerification(status) && !passed.some((each) => each.claimUid === claimUid),
  }));
}
