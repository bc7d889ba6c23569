import { join } from 'node:path';
import { backupFailureIn, formatBytes, resources, type Stored } from '@berth/api';
import {
  type Backup,
  type BackupSchedule,
  type BackupVolume,
  raiseLimitAdvice,
  recoveredAtAnnotation,
  recoveryRetentionDays,
} from '@berth/api/backup';
import { parseTime } from '@berth/api/basics';
import { nextBatch, type TargetResult, unfilledReason } from '@berth/controllers';
import { messageOf } from '@berth/world';
import {
  type CatalogEntry,
  contentFiles,
  isOfCluster,
  isWrittenBy,
  type Manifest,
  readManifest,
  tagsOf,
} from './backup-catalog.ts';
import type { BackupContext, ObjectWriter } from './backup-context.ts';
import { distinctImages, imagesText, lacksImages, missingImages, storeImages } from './backup-images.ts';
import { omissionsText } from './backup-omissions.ts';
import { annotateClaim } from './claim-records.ts';
import { manifestOf, resultsIn, storedData } from './manifest-volumes.ts';
import { findTarget, type OpenedTarget } from './opened-target.ts';
import { type ObjectFiles, writeJson } from './saved-objects.ts';
import { ownWriter, requireOwnership } from './target-owners.ts';

/** Schedules may exceed the limit of their namespace by at least this many backups, for new ones and those that must stay. */
const scheduleMarginMin = 10;

/** What a task of the leader works with. */
export interface BackupWork {
  readonly context: BackupContext;
  readonly writer: ObjectWriter;
  readonly backup: Stored<Backup>;
  readonly target: OpenedTarget;
  readonly signal: AbortSignal;
}

/** A longer reason is shortened, because it is stored. */
export const reasonLengthMax = 1_024;
/** With more host paths, a message gives only their number. */
const pathsShownMax = 5;

/** The namespace has as many backups as the target allows. */
export class BackupLimitError extends Error {}

/** Opens or creates the catalog. Rejects unless it is intact and accepts the backup. */
export async function openCatalog(work: BackupWork): Promise<void> {
  const { context, target, writer } = work;
  await context.exclusively(target.catalog.access.url, async () => {
    const object = findTarget(context.dependencies.cache, target.name);
    const repositoryId = await target.open(object.spec.repositoryId, { mayCreate: true });
    if (object.spec.repositoryId === undefined)
      await writer.change(resources.backupTargets, object, 'object', (now) => ({
        ...now,
        spec: { ...now.spec, repositoryId },
      }));
    await target.catalog.check();
    await checkRoom(work, await requireOwnership(context, target));
    await target.reserve?.fill();
  });
}

/** The schedule whose retention applies to the backup. */
export function scheduleOf({ backup: { metadata, spec }, context, target }: BackupWork): BackupSchedule | undefined {
  const found = context.dependencies.cache
    .of(resources.backupSchedules)
    .get(`${metadata.namespace}/${spec.schedule ?? ''}`);
  return found?.spec.scope === spec.scope && found.spec.target === target.name ? found : undefined;
}

/** A recovered state has an earlier retention, lacks later claims, and may back up the data that the operator wants to replace. */
export function precedesRecovery({ context: { dependencies }, target }: BackupWork, { timeMs }: CatalogEntry): boolean {
  const { annotations } = findTarget(dependencies.cache, target.name).metadata;
  const recoveredMs = parseTime(annotations?.[recoveredAtAnnotation] ?? '') ?? Number.NEGATIVE_INFINITY;
  return timeMs <= recoveredMs && dependencies.world.clock.wallMs() < recoveredMs + recoveryRetentionDays * 86_400_000;
}

/** The backups that count against the limit. A team cannot delete those of an earlier namespace with its name. */
export function countedBackups(work: BackupWork, entries: readonly CatalogEntry[]): readonly CatalogEntry[] {
  const { namespace, namespaceUid } = seriesOf(work);
  return entries
    .filter((each) => !precedesRecovery(work, each))
    .filter((each) => each.namespace === namespace && each.namespaceUid === namespaceUid && !isOfCluster(each));
}

async function checkRoom(work: BackupWork, entries: readonly CatalogEntry[]): Promise<void> {
  const writer = await ownWriter(work.context);
  const { metadata, spec } = work.backup;
  const others = entries.filter(({ uid }) => uid !== metadata.uid);
  const own = others.filter((entry) => entry.namespace === metadata.namespace && !isOfCluster(entry));
  // A team cannot see that a schedule of the cluster has the same name and times as its own.
  const mayShareName = spec.scope !== 'Cluster' && scheduleOf(work) !== undefined;
  const rival = [...own, ...(mayShareName ? [] : others.filter(isOfCluster))].find(
    // The servers of another epoch may run the same schedule.
    (entry) => entry.name === metadata.name && (entry.schedule !== spec.schedule || isWrittenBy(entry.writer, writer)),
  );
  if (rival !== undefined) {
    const isEarlier = !isOfCluster(rival) && rival.namespaceUid !== seriesOf(work).namespaceUid;
    const origin = isEarlier ? ', from an earlier namespace with this name' : '';
    throw new Error(`the target already has a backup named ${metadata.name}${origin}: use another name`);
  }
  const { namespaceBackupsMax } = findTarget(work.context.dependencies.cache, spec.target).spec;
  // A schedule keeps partial backups beside the complete ones, and must go on while its user makes room.
  const margin = namespaceBackupsMax > 0 && scheduleOf(work) ? Math.max(scheduleMarginMin, namespaceBackupsMax) : 0;
  const { length } = countedBackups(work, others);
  if (spec.scope !== 'Cluster' && length >= namespaceBackupsMax + margin)
    throw new BackupLimitError(limitText(length, namespaceBackupsMax, spec.target));
}

export function limitText(count: number, limit: number, target: string): string {
  return `the namespace has ${count} backups in the target, and its limit is ${limit}: remove some with "berth backup delete", or let its schedules keep fewer. ${raiseLimitAdvice(target, 2 * count + 1)}`;
}

/** Writes the objects and the list of copied volumes to the catalog, in place of this backup's interim entry. */
export async function storeBackup(work: BackupWork, files: ObjectFiles): Promise<TargetResult> {
  const { spec, status: { batches, step, volumes: listed = [] } = {} } = work.backup;
  const recorded = batches === undefined ? [] : await recordedResults(work);
  const all = currentVolumes(work.backup, files, [...recorded, ...listed]);
  const listedUids = new Set(listed.map(({ claimUid }) => claimUid));
  const earlier = new Set(recorded.map(({ claimUid }) => claimUid)).difference(listedUids);
  const isConfirmed = ({ claimUid, state }: BackupVolume): boolean => state === 'Stored' && earlier.has(claimUid);
  const volumes = all.filter(isConfirmed);
  const others = all.filter((each) => !isConfirmed(each));
  for (const [namespace, own] of Map.groupBy(others, (volume) => volume.namespace))
    volumes.push(...(await confirmed(work, namespace, own)));
  const manifest = manifestOf(files, volumes);
  const hasFailures = manifest.failed.some(
    (each) => unfilledReason(work.context.dependencies.cache, each) === undefined,
  );
  // A backup of a namespace is worth little without any of its data. That of the cluster still has the state and keys.
  const isUseless = spec.scope !== 'Cluster' && hasFailures && storedData(manifest.volumes).count === 0;
  const stored: TargetResult = isUseless && batches === undefined ? {} : await writeWithImages(work, files, manifest);
  const settled = stored.volumes ?? volumes.filter(({ state }) => state === 'Stored' || state === 'Failed');
  const saved = new Set(files.volumes.map(({ claimUid }) => claimUid)).difference(earlier);
  for (const volume of settled) if (saved.has(volume.claimUid)) await annotateClaim(work, volume);
  if (batches === undefined || step === 'Storing')
    return { ...stored, volumes: settled, ...(batches && { batches: {} }) };
  const waiting = volumes.filter(({ claimUid, state }) => state === 'Waiting' && !listedUids.has(claimUid));
  const batch = nextBatch(work.context.dependencies.cache, waiting, listed);
  return { ...stored, ...batch, volumes: [...settled, ...batch.volumes] };
}

/** The results that this backup has written to the target so far. */
export function recordedResults({ backup, context, target }: BackupWork): Promise<readonly BackupVolume[]> {
  return context.exclusively(target.catalog.access.url, async () => {
    const entry = (await target.entries()).find(({ uid }) => uid === backup.metadata.uid);
    return entry === undefined ? [] : resultsIn(await readManifest(target.catalog, entry));
  });
}

/** A new leader has saved the objects again, so their claims may differ from those that are `known`. */
function currentVolumes(
  { status = {} }: Backup,
  files: ObjectFiles,
  known: readonly BackupVolume[],
): readonly BackupVolume[] {
  const byUid = new Map(known.map((volume) => [volume.claimUid, volume]));
  const names = new Set(known.map(({ claim, namespace }) => `${namespace}/${claim}`));
  const { waitingClaims = 0 } = status.batches ?? {};
  const cause = status.conditions?.find(({ type }) => type === 'Stored')?.message;
  const present = files.volumes.map((saved): BackupVolume => {
    const volume = byUid.get(saved.claimUid);
    byUid.delete(saved.claimUid);
    if (volume !== undefined) return { ...volume, ...saved, state: volume.state };
    if (waitingClaims === 0 || names.has(`${saved.namespace}/${saved.claim}`))
      return failed(saved, 'it was created during the backup');
    return status.step === 'Storing' ? failed(saved, `an earlier batch could not be stored: ${cause}`) : saved;
  });
  return [...present, ...byUid.values().map((each) => failed(each, 'it was deleted or excluded during the backup'))];
}

function failed(volume: BackupVolume, reason: string): BackupVolume {
  return { ...volume, state: 'Failed', message: reason.slice(0, reasonLengthMax) };
}

/** A node may have written to a directory that only has the same name as the target, so the leader looks for each copy. */
async function confirmed(
  { backup, context, signal, target }: BackupWork,
  namespace: string,
  volumes: readonly BackupVolume[],
): Promise<readonly BackupVolume[]> {
  const repository = target.volumes(namespace);
  const exclusively = <T>(call: () => Promise<T>): Promise<T> => context.exclusively(repository.access.url, call);
  // The part that was written would keep the target full.
  if (backup.status?.step === 'Storing' && volumes.some((each) => failureOf(each) === 'TargetFull'))
    await exclusively(() => repository.remove([])).catch(() => undefined);
  // Only a backup of the cluster lists stored volumes early, and no team can write its status.
  const isOpen = ({ state }: BackupVolume): boolean =>
    state === 'Copied' || (state === 'Stored' && backup.spec.scope !== 'Cluster');
  const listing = volumes.some(isOpen) ? await exclusively(() => repository.snapshots()).catch(messageOf) : [];
  signal.throwIfAborted();
  return volumes.map((volume) => {
    const { message = '', node, snapshot = '-' } = volume;
    const lacksAdvice = failureOf(volume) === 'NoRepository' && !message.endsWith(target.sharingAdvice);
    if (!isOpen(volume)) return lacksAdvice ? failed(volume, message + target.sharingAdvice) : volume;
    if (typeof listing === 'string') return failed(volume, listing);
    const fullId = (start: string): string =>
      listing.find(({ id, tags }) => id.startsWith(start) && tags['uid'] === backup.metadata.uid)?.id ?? '';
    const hostDirectories = volume.hostDirectories?.map((copy) => ({ ...copy, snapshot: fullId(copy.snapshot) }));
    return fullId(snapshot) === '' || hostDirectories?.some((copy) => copy.snapshot === '')
      ? failed(volume, `the copy of node ${node} is not in the target${target.sharingAdvice}`)
      : { ...volume, state: 'Stored', snapshot: fullId(snapshot), ...(hostDirectories && { hostDirectories }) };
  });
}

/** What the entries of one schedule have in common. */
export function seriesOf({
  backup,
  context,
}: BackupWork): Pick<CatalogEntry, 'namespace' | 'namespaceUid' | 'schedule' | 'scope'> {
  const { namespace = '' } = backup.metadata;
  const { schedule = '', scope } = backup.spec;
  const namespaceUid = context.dependencies.cache.of(resources.namespaces).get(namespace)?.metadata.uid ?? '';
  return { namespace, namespaceUid, schedule, scope };
}

/** Images are stored in the last step, so that they delay no interim result. The result has volumes if a final entry stays. */
async function writeWithImages(work: BackupWork, files: ObjectFiles, manifest: Manifest): Promise<TargetResult> {
  const images =
    work.backup.status?.step === 'Storing'
      ? await storeImages(work, files.images)
      : { missingImages: missingImages(files.images, 'its copy was not finished') };
  const offered = { ...manifest, ...images };
  const kept = await writeEntry(work, files, offered);
  const saved = kept ?? offered;
  return {
    stored: storedText(work, saved) + imagesText(saved) + omissionsText(saved),
    lacksMounts: Boolean(saved.omissions?.length),
    lacksImages: lacksImages(saved),
    ...(kept && { volumes: resultsIn(kept) }),
  };
}

/** If the backup has a final entry, this writes nothing and returns its manifest. */
async function writeEntry(
  work: BackupWork,
  { directory }: ObjectFiles,
  manifest: Manifest,
): Promise<Manifest | undefined> {
  const { backup, context, target } = work;
  const { world } = context.dependencies;
  const { name, uid } = backup.metadata;
  const { bytes, count: volumes } = storedData(manifest.volumes);
  const inconsistent = manifest.volumes.filter(({ isConsistent }) => isConsistent === false);
  const byNamespace = [...Map.groupBy(inconsistent, ({ namespace }) => namespace)];
  const counts = {
    inconsistentVolumes: storedData(inconsistent).count,
    inconsistentByNamespace: new Map(byNamespace.map(([namespace, own]) => [namespace, storedData(own).count])),
  };
  // The time decides who may read the Secrets, so a status cannot move it into the future.
  const timeMs = Math.min(parseTime(backup.status?.startedAt ?? '') ?? 0, world.clock.wallMs());
  const isWhole = manifest.failed.length === 0 && !lacksImages(manifest);
  const isComplete = isWhole && !manifest.omissions?.length;
  const result = { isComplete, hasOnlyOmissions: isWhole && !isComplete };
  const images = distinctImages(manifest).map(({ snapshot }) => snapshot);
  const isFinal = backup.status?.step === 'Storing';
  const origin = { ...seriesOf(work), writer: await ownWriter(context) };
  const tags = tagsOf({ ...origin, name, uid, timeMs, ...result, isFinal, volumes, ...counts, bytes, images });
  await writeJson(join(directory, contentFiles.manifest), manifest);
  return await context.exclusively(target.catalog.access.url, async () => {
    const entries = await requireOwnership(context, target);
    const earlier = entries.find((entry) => entry.uid === uid);
    if (earlier?.isFinal) return await readManifest(target.catalog, earlier);
    await checkRoom(work, entries);
    await target.catalog.backup(directory, { tags });
    // Snapshots that stay are not listed, and are removed with the backup.
    if (earlier !== undefined)
      await target.catalog.remove([...earlier.superseded, earlier.snapshot]).catch(() => undefined);
    return undefined;
  });
}

function storedText({ backup, context }: BackupWork, { volumes }: Manifest): string {
  const { bytes, claims, paths } = storedData(volumes);
  const whole =
    context.dependencies.saveState === undefined
      ? 'the keys and namespaces (not the state in etcd)'
      : 'the state, the keys';
  const named = paths.length > pathsShownMax ? `${paths.length} host paths` : paths.join(', ');
  const count = [
    ...(claims > 0 || paths.length === 0 ? [`${claims} ${claims === 1 ? 'volume' : 'volumes'}`] : []),
    ...(paths.length > 0 ? [named] : []),
  ].join(' and ');
  return `stored ${backup.spec.scope === 'Cluster' ? whole : 'the objects'} and ${count} (${formatBytes(bytes)})`;
}

function failureOf({ message = '', reason }: BackupVolume): BackupVolume['reason'] {
  return reason ?? backupFailureIn(message);
}
