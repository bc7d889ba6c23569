import {
  type Backup,
  type BackupSchedule,
  formatTime,
  isBackupFinished,
  nextBackupTime,
  parseTime,
  resources,
  type Stored,
} from '@berth/api';
import { objectKey } from '@berth/registry';
import type { Fence } from '@berth/store';
import type { BackupContext, ObjectWriter } from './backup-context.ts';
import { BackupRun } from './backup-run.ts';

/** Further backups of namespaces wait. Those of the cluster do not count, so that no namespace can delay them. */
const parallelBackupsMax = 3;
/** Older Backup objects of a schedule that failed are deleted. */
const failedObjectsKept = 3;
const tickMs = 1_000;
const retryMs = 10_000;

interface Work {
  readonly stop: AbortController;
  readonly done: Promise<void>;
  /** Whether the work is still needed. */
  readonly isWanted: () => boolean;
}

/** Starts scheduled backups and runs backups. It runs on the leader of a real cluster only. */
export class BackupLoop implements AsyncDisposable {
  readonly #context: BackupContext;
  readonly #writer: ObjectWriter;
  readonly #running = new Map<string, Work>();
  readonly #sources = new DisposableStack();
  #isReady = false;

  constructor(context: BackupContext, fence: Fence) {
    const { cache, catchUp, world } = context.dependencies;
    this.#context = context;
    this.#writer = context.writer(fence);
    const prepare = (): void =>
      this.#start('prepare', async () => {
        await catchUp();
        if (!cache.synced) return;
        this.#isReady = true;
      });
    prepare();
    this.#sources.use(world.timers.every(tickMs, () => (this.#isReady ? this.#advance() : prepare())));
    this.#sources.use(
      cache.onChange(({ resource }) => {
        if (resource === resources.backups.resource) this.#advance();
      }),
    );
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#sources.dispose();
    for (const { stop } of this.#running.values()) stop.abort();
    await Promise.all([...this.#running.values()].map(({ done }) => done));
  }

  #advance(): void {
    const { cache, world } = this.#context.dependencies;
    if (!this.#isReady || this.#sources.disposed) return;
    for (const { isWanted, stop } of this.#running.values()) if (!isWanted()) stop.abort();
    const unfinished = cache
      .of(resources.backups)
      .list()
      .filter((backup) => !isBackupFinished(backup));
    for (const backup of unfinished.toSorted((a, b) =>
      a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp),
    ))
      this.#startBackup(backup);
    for (const schedule of cache.of(resources.backupSchedules).list()) {
      const { creationTimestamp, deletionTimestamp, name, namespace, uid } = schedule.metadata;
      const dueMs = nextBackupTime(schedule, parseTime(schedule.status?.lastScheduleTime ?? creationTimestamp) ?? 0);
      const isBusy = unfinished.some(
        ({ metadata, spec }) => metadata.namespace === namespace && spec.schedule === name,
      );
      if (schedule.spec.suspend || deletionTimestamp !== undefined || isBusy) continue;
      if (dueMs !== undefined && dueMs <= world.clock.wallMs())
        this.#start(`schedule ${uid}`, () => this.#createBackup(schedule));
    }
  }

  /** One backup at a time for each namespace. */
  #startBackup(backup: Stored<Backup>): void {
    const { cache } = this.#context.dependencies;
    const { namespace, uid } = backup.metadata;
    const isCluster = backup.spec.scope === 'Cluster';
    if (!isCluster && [...this.#running.keys()].filter((key) => key.startsWith('backup ')).length >= parallelBackupsMax)
      return;
    this.#start(
      isCluster ? 'cluster' : `backup ${namespace}`,
      (signal) => new BackupRun(this.#context, this.#writer, backup, signal).run(),
      () => cache.of(resources.backups).get(objectKey(backup.metadata))?.metadata.uid === uid,
    );
  }

  /** Times that were missed, for example during an outage, result in one backup. */
  async #createBackup(schedule: Stored<BackupSchedule>): Promise<void> {
    const { cache, world } = this.#context.dependencies;
    const { name, namespace = '' } = schedule.metadata;
    const { scope, target } = schedule.spec;
    const now = formatTime(world.clock.wallMs());
    const metadata = { namespace, name: `${name}-${now.replace(/[-:Z]/g, '').replace('T', '-')}` };
    await this.#writer.create(resources.backups, { metadata, spec: { target, scope, schedule: name } });
    await this.#writer.status(resources.backupSchedules, schedule, { lastScheduleTime: now });
    const failed = cache
      .of(resources.backups)
      .list(namespace)
      .filter(({ spec, status }) => spec.schedule === name && status?.phase === 'Failed');
    for (const old of failed.slice(0, -failedObjectsKept)) await this.#writer.delete(resources.backups, old);
  }

  /** Does nothing while work with this key runs, or waits after a failure. */
  #start(key: string, work: (signal: AbortSignal) => Promise<void>, isWanted = () => true): void {
    const { log, world } = this.#context.dependencies;
    if (this.#running.has(key)) return;
    const stop = new AbortController();
    const done = Promise.resolve()
      .then(() => work(stop.signal))
      .catch(async (error: unknown) => {
        if (stop.signal.aborted) return;
        log.warn({ err: error, work: key }, 'a backup step failed and will be tried again');
        await world.timers.sleep(retryMs, stop.signal).catch(() => undefined);
      })
      .finally(() => this.#running.delete(key));
    this.#running.set(key, { stop, done, isWanted });
  }
}
