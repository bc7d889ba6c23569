import { cp, mkdir, writeFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import {
  type Backup,
  type BackupStatus,
  formatTime,
  lastBackupAnnotation,
  lastBackupBytesAnnotation,
  lastBackupErrorAnnotation,
  lastBackupTimeAnnotation,
  resources,
  type Stored,
} from '@berth/api';
import { byteSize } from '@berth/restic';
import { messageOf } from '@berth/world';
import {
  type CatalogEntry,
  contentDirectory,
  contentFiles,
  expiredBackups,
  isOfCluster,
  type Manifest,
  readManifest,
  type SavedObjects,
  tagsOf,
} from './backup-catalog.ts';
import type { BackupContext, ObjectWriter } from './backup-context.ts';
import { backupsInUse, removeBackups } from './backup-removal.ts';
import { findTarget, type OpenedTarget } from './opened-target.ts';
import { backUpVolumes, claimsToBackUp, type LocalClaim } from './volume-backup.ts';

/** A backup whose leader changed this often fails. */
const attemptsMax = 3;
/** The volumes of this many namespaces are copied at once. */
const parallelNamespaces = 3;
const progressIntervalMs = 2_000;
const failuresShownMax = 5;
/** A longer reason is shortened in the claim's annotation. */
const reasonLengthMax = 1_024;

type Outcome = Pick<BackupStatus, 'message' | 'phase' | 'warning'>;

/** One attempt at a backup, on the leader. */
export class BackupRun {
  readonly #context: BackupContext;
  readonly #writer: ObjectWriter;
  readonly #backup: Stored<Backup>;
  readonly #signal: AbortSignal;
  readonly #startedMs: number;
  readonly #progress = new Map<string, string>();

  constructor(context: BackupContext, writer: ObjectWriter, backup: Stored<Backup>, signal: AbortSignal) {
    this.#context = context;
    this.#writer = writer;
    this.#backup = backup;
    this.#signal = signal;
    this.#startedMs = context.dependencies.world.clock.wallMs();
  }

  /** Records the result in the Backup. If the signal is aborted, it stays `Running` for the next leader. */
  async run(): Promise<void> {
    const { log, world } = this.#context.dependencies;
    const attempts = (this.#backup.status?.attempts ?? 0) + 1;
    const report = (fields: Parameters<ObjectWriter['status']>[2]) =>
      this.#writer.status(resources.backups, this.#backup, fields);
    await report({
      phase: 'Running',
      attempts,
      startedAt: formatTime(this.#startedMs),
      progress: 'opening the target',
    });
    let shown = '';
    let reporting: Promise<unknown> = Promise.resolve();
    using reports = world.timers.every(progressIntervalMs, () => {
      const progress = [...this.#progress.values()].join('; ');
      if (progress !== shown && progress !== '')
        reporting = reporting.then(() => report({ progress })).catch(() => undefined);
      shown = progress;
    });
    const outcome = await this.#attempt(attempts).catch(
      (error: unknown): Outcome => ({ phase: 'Failed', message: messageOf(error) }),
    );
    reports[Symbol.dispose]();
    await reporting;
    this.#signal.throwIfAborted();
    await report({ ...outcome, progress: undefined, finishedAt: formatTime(world.clock.wallMs()) });
    const { name, namespace } = this.#backup.metadata;
    log[outcome.phase === 'Completed' ? 'info' : 'error']({ name, namespace, ...outcome }, 'a backup has finished');
  }

  async #attempt(attempt: number): Promise<Outcome> {
    const { metadata, spec } = this.#backup;
    const { cache, catchUp } = this.#context.dependencies;
    await catchUp();
    const object = findTarget(cache, spec.target, metadata.namespace);
    if (object.spec.readOnly === true)
      throw new Error(
        `the backup target ${spec.target} is read-only: "berth backup target enable --name ${spec.target}" allows backups`,
      );
    const target = this.#context.open(object, this.#signal);
    const entries = await this.#context.exclusively(target.catalog.access.url, async () => {
      const known = cache.of(resources.backupTargets).get(spec.target)?.spec.repositoryId;
      const repositoryId = await target.open(known, { mayCreate: true });
      if (known === undefined)
        await this.#writer.change(resources.backupTargets, object, 'object', (now) => ({
          ...now,
          spec: { ...now.spec, repositoryId },
        }));
      await target.catalog.check();
      await target.reserve?.fill();
      return await target.entries();
    });
    // The previous leader may have stored the backup without recording that.
    const stored = entries.find(({ uid }) => uid === metadata.uid);
    if (stored !== undefined)
      return await this.#finish(target, await readManifest(target.catalog, stored), stored.timeMs);
    if (attempt > attemptsMax)
      throw new Error(`the backup was interrupted ${attemptsMax} times by a change of the leader`);
    const own = entries.filter((entry) => entry.namespace === metadata.namespace && !isOfCluster(entry));
    if (
      own.some(({ name }) => name === metadata.name) ||
      entries.some((entry) => isOfCluster(entry) && entry.name === metadata.name)
    )
      throw new Error(`the target already has a backup named ${metadata.name}: use another name`);
    if (spec.scope !== 'Cluster' && own.length >= object.spec.namespaceBackupsMax)
      throw new Error(
        `the namespace has ${own.length} backups in the target, which is its limit: remove some with "berth backup delete"`,
      );
    return await this.#finish(target, await this.#store(target), this.#startedMs);
  }

  async #store(target: OpenedTarget): Promise<Manifest> {
    const { metadata, spec } = this.#backup;
    const { cache } = this.#context.dependencies;
    await using temporary = await this.#context.temporaryDirectory();
    const directory = join(temporary.path, contentDirectory);
    this.#show('', 'saving the objects');
    await mkdir(directory);
    if (spec.scope === 'Cluster') await this.#saveCluster(directory);
    const namespaces: Record<string, string> = {};
    const claims = new Map<string, readonly LocalClaim[]>();
    for (const namespace of cache.of(resources.namespaces).list()) {
      const { name, uid } = namespace.metadata;
      if (spec.scope !== 'Cluster' && name !== metadata.namespace) continue;
      namespaces[name] = uid;
      const local = claimsToBackUp(cache, name);
      if (local.length > 0) claims.set(name, local);
      await writeJson(join(directory, contentFiles.objects(name)), { namespace, objects: this.#objectsIn(name) });
    }
    this.#show('', undefined);
    const manifest: Manifest = { version: 1, namespaces, ...(await this.#saveVolumes(target, claims)) };
    // A backup of a namespace is worth little without any of its data. That of the cluster still has the state and keys.
    if (spec.scope !== 'Cluster' && manifest.failed.length > 0 && manifest.volumes.length === 0)
      throw new Error(failureText(manifest));
    await writeJson(join(directory, contentFiles.manifest), manifest);
    this.#show('', 'storing the objects');
    const tags = tagsOf({
      ...this.#series(),
      name: metadata.name,
      uid: metadata.uid,
      timeMs: this.#startedMs,
      isComplete: manifest.failed.length === 0,
      volumes: manifest.volumes.length,
      bytes: bytesOf(manifest),
    });
    await this.#context.exclusively(target.catalog.access.url, () => target.catalog.backup(directory, { tags }));
    return manifest;
  }

  /** The keys are copied after the state, so that they include every key that it needs. */
  async #saveCluster(directory: string): Promise<void> {
    const { dataDir, saveState } = this.#context.dependencies;
    await saveState?.(join(directory, contentFiles.state));
    const isShared = (path: string): boolean => !/^(?:server|admin)[.-]/.test(basename(path));
    await cp(join(dataDir, 'pki'), join(directory, contentFiles.keys), { recursive: true, filter: isShared });
  }

  #objectsIn(namespace: string): SavedObjects['objects'] {
    const { cache, registry } = this.#context.dependencies;
    const names = new Set(
      registry.kinds.all
        .filter(({ namespaced, verbs }) => namespaced && verbs.includes('watch'))
        .map(({ resource }) => resource),
    );
    return [...new Set([...names].map((resource) => registry.kinds.of(resource)))]
      .filter(({ resource }) => resource !== resources.events.resource && resource !== resources.backups.resource)
      .flatMap(({ apiVersion, kind, resource }) =>
        cache
          .of(resource)
          .list(namespace)
          .map((object) => ({ ...object, apiVersion, kind })),
      );
  }

  async #saveVolumes(
    target: OpenedTarget,
    claims: ReadonlyMap<string, readonly LocalClaim[]>,
  ): Promise<Pick<Manifest, 'failed' | 'volumes'>> {
    const { name, uid } = this.#backup.metadata;
    const run = {
      context: this.#context,
      target,
      signal: this.#signal,
      tags: [`backup=${name}`, `uid=${uid}`],
      progress: this.#show.bind(this),
    };
    const waiting = [...claims];
    const results: Pick<Manifest, 'failed' | 'volumes'>[] = [];
    const work = async (): Promise<void> => {
      for (let next = waiting.shift(); next !== undefined; next = waiting.shift())
        results.push(await backUpVolumes(run, ...next));
    };
    const ended = await Promise.allSettled(Array.from({ length: parallelNamespaces }, work));
    for (const each of ended) if (each.status === 'rejected') throw each.reason;
    const failed = results.flatMap((result) => result.failed);
    for (const volume of failed)
      await this.#annotateClaim(volume, { [lastBackupErrorAnnotation]: volume.reason.slice(0, reasonLengthMax) });
    return { volumes: results.flatMap(({ volumes }) => volumes), failed };
  }

  /** Never rejects: the claim may have been deleted meanwhile, or a webhook may reject the change. */
  async #annotateClaim(
    {
      claim: name,
      claimUid,
      namespace,
    }: { readonly claim: string; readonly claimUid?: string; readonly namespace: string },
    values: Readonly<Record<string, string | undefined>>,
  ): Promise<void> {
    const { persistentVolumeClaims } = resources;
    const claim = this.#context.dependencies.cache.of(persistentVolumeClaims).get(`${namespace}/${name}`);
    if (claim === undefined || claim.metadata.uid !== (claimUid ?? claim.metadata.uid)) return;
    await this.#writer.annotate(persistentVolumeClaims, claim, values).catch(() => undefined);
  }

  async #finish(target: OpenedTarget, manifest: Manifest, startedMs: number): Promise<Outcome> {
    const { saveState } = this.#context.dependencies;
    const { metadata, spec } = this.#backup;
    const time = formatTime(startedMs);
    for (const volume of manifest.volumes)
      await this.#annotateClaim(volume, {
        [lastBackupAnnotation]: metadata.name,
        [lastBackupTimeAnnotation]: time,
        [lastBackupBytesAnnotation]: String(volume.bytes),
        [lastBackupErrorAnnotation]: undefined,
      });
    const isComplete = manifest.failed.length === 0;
    const warning = await this.#updateSchedule(target, isComplete ? time : undefined).then(
      () => undefined,
      (error: unknown) => `the backup is stored, but expired ones could not be removed: ${messageOf(error)}`,
    );
    const whole = saveState === undefined ? 'the keys and namespaces (not the state in etcd)' : 'the state, the keys';
    const count = `${manifest.volumes.length} ${manifest.volumes.length === 1 ? 'volume' : 'volumes'}`;
    const stored = `stored ${spec.scope === 'Cluster' ? whole : 'the objects'} and ${count} (${byteSize(bytesOf(manifest))})`;
    return {
      phase: isComplete ? 'Completed' : 'PartiallyFailed',
      message: isComplete ? stored : `${failureText(manifest)}; ${stored}`,
      ...(warning === undefined ? {} : { warning }),
    };
  }

  async #updateSchedule(target: OpenedTarget, successTime: string | undefined): Promise<void> {
    const { cache } = this.#context.dependencies;
    const series = this.#series();
    const schedule = cache.of(resources.backupSchedules).get(`${series.namespace}/${series.schedule}`);
    if (schedule?.spec.scope !== series.scope || schedule.spec.target !== target.name) return;
    if (successTime !== undefined)
      await this.#writer.status(resources.backupSchedules, schedule, { lastSuccessfulTime: successTime });
    this.#show('', 'removing expired backups');
    const entries = await target.entries();
    const own = entries.filter((entry) =>
      Object.entries(series).every(([key, value]) => entry[key as keyof CatalogEntry] === value),
    );
    const needed = backupsInUse(cache).add(this.#backup.metadata.uid);
    const expired = expiredBackups(own, schedule.spec.keep).filter(({ uid }) => !needed.has(uid));
    await removeBackups(this.#context, this.#writer, target, expired);
  }

  #series(): Pick<CatalogEntry, 'namespace' | 'namespaceUid' | 'schedule' | 'scope'> {
    const { namespace = '' } = this.#backup.metadata;
    const { schedule = '', scope } = this.#backup.spec;
    const namespaceUid = this.#context.dependencies.cache.of(resources.namespaces).get(namespace)?.metadata.uid ?? '';
    return { namespace, namespaceUid, schedule, scope };
  }

  #show(part: string, text: string | undefined): void {
    if (text === undefined) this.#progress.delete(part);
    else this.#progress.set(part, text);
  }
}

function bytesOf({ volumes }: Manifest): number {
  return volumes.reduce((sum, { bytes }) => sum + bytes, 0);
}

function failureText({ failed }: Manifest): string {
  const shown = failed
    .slice(0, failuresShownMax)
    .map(({ claim, namespace, reason }) => `claim ${namespace}/${claim} was not backed up: ${reason}`);
  return [
    ...shown,
    ...(failed.length > shown.length ? [`${failed.length - shown.length} more claims failed`] : []),
  ].join('; ');
}

async function writeJson(path: string, value: Manifest | SavedObjects): Promise<void> {
  await mkdir(dirname(path), { recursive: true });
  await writeFile(path, JSON.stringify(value), { mode: 0o600 });
}
