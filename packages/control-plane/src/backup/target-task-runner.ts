import { isClientError, resources, type Stored } from '@berth/api';
import type { Backup } from '@berth/api/backup';
import { type TargetResult, type TargetTask, targetQueueOf, targetTasks, withTargetResult } from '@berth/controllers';
import { objectKey } from '@berth/registry';
import { KeyedWorkStatus, messageOf, onSharedTick } from '@berth/world';
import type { BackupDependencies, ObjectWriter } from './backup-context.ts';
import { reasonLengthMax } from './backup-storage.ts';

/** The target of one running backup. It is disposed of after its last task. */
export interface TargetPort extends AsyncDisposable {
  run(backup: Stored<Backup>, task: TargetTask, signal: AbortSignal): Promise<TargetResult>;
}

export interface TargetTaskOptions extends Pick<BackupDependencies, 'cache' | 'catchUp' | 'log' | 'world'> {
  readonly writer: Pick<ObjectWriter, 'change'>;
  readonly openPort: () => TargetPort;
}

interface RunningBackup {
  readonly uid: string;
  readonly port: TargetPort;
  readonly tasks: Map<string, AbortController>;
  readonly status: KeyedWorkStatus;
}

const tickMs = 1_000;
const retryMs = 10_000;

/** Runs the tasks that Backups have for the leader, and records their results. It makes no decisions. */
export class TargetTaskRunner implements AsyncDisposable {
  readonly #options: TargetTaskOptions;
  readonly #sources = new DisposableStack();
  /** A namespace has one entry for each target, whatever a team has written into the statuses of its Backups. */
  readonly #running = new Map<string, RunningBackup>();
  readonly #pending = new Set<Promise<unknown>>();

  constructor(options: TargetTaskOptions) {
    this.#options = options;
    this.#sources.use(onSharedTick(options.world.timers, tickMs, () => this.#follow()));
    this.#sources.use(options.cache.onChange(() => this.#follow(), { resources: [resources.backups.resource] }));
    this.#follow();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#sources.dispose();
    this.#follow();
    while (this.#pending.size > 0) await Promise.all(this.#pending);
  }

  #follow(): void {
    const { cache, openPort, world } = this.#options;
    const all = this.#sources.disposed ? [] : cache.of(resources.backups).list();
    const backups = all.filter(({ status }) => status?.phase === 'Running');
    for (const backup of backups) {
      const { metadata, spec } = backup;
      // The key of a backup changes if its target is created or deleted.
      if (this.#running.values().some(({ uid }) => uid === metadata.uid)) continue;
      const key =
        spec.scope === 'Cluster'
          ? `cluster ${metadata.uid}`
          : `namespace ${metadata.namespace} ${targetQueueOf(cache, backup)}`;
      if (this.#running.has(key)) continue;
      const status = new KeyedWorkStatus('backupSteps', { world });
      this.#running.set(key, { uid: metadata.uid, port: openPort(), tasks: new Map(), status });
    }
    for (const [key, running] of this.#running) {
      const backup = backups.find(({ metadata }) => metadata.uid === running.uid);
      const wanted = backup === undefined ? [] : targetTasks(backup);
      for (const [id, stop] of running.tasks) if (!wanted.some((task) => task.id === id)) stop.abort();
      running.status.keepOnly((id) => wanted.some((task) => task.id === id));
      if (backup !== undefined) for (const task of wanted) this.#start(running, backup, task);
      else if (running.tasks.size === 0) {
        this.#running.delete(key);
        this.#track(running.port[Symbol.asyncDispose]());
      }
    }
  }

  #start({ port, status, tasks }: RunningBackup, backup: Stored<Backup>, task: TargetTask): void {
    const { cache, log, world } = this.#options;
    if (tasks.has(task.id) || !cache.synced) return;
    const stop = new AbortController();
    tasks.set(task.id, stop);
    const done = this.#run(port, backup, task, stop.signal).catch(async (error: unknown) => {
      if (stop.signal.aborted) return;
      log.warn({ err: error, task: task.id }, 'a step of a backup could not be recorded and will be tried again');
      if (isClientError(error)) status.succeeded(task.id);
      else status.failed(task.id, error);
      await world.timers.sleep(retryMs, stop.signal).catch(() => undefined);
    });
    this.#track(done.finally(() => tasks.delete(task.id)));
  }

  async #run(port: TargetPort, backup: Stored<Backup>, task: TargetTask, signal: AbortSignal): Promise<void> {
    const { cache, catchUp, log, world, writer } = this.#options;
    // The cache of a new leader may show a task that is over.
    await catchUp();
    signal.throwIfAborted();
    const current = () => cache.of(resources.backups).get(objectKey(backup.metadata)) ?? backup;
    const result = await port
      .run(current(), task, signal)
      .catch((error: unknown) => ({ error: messageOf(error).slice(0, reasonLengthMax) }));
    signal.throwIfAborted();
    await writer.change(resources.backups, backup, 'status', (now) =>
      withTargetResult(now, task.id, result, world.clock.wallMs()),
    );
    const { name, namespace } = backup.metadata;
    const { message, phase, warning } = current().status ?? {};
    if (phase !== 'Running')
      log[phase === 'Completed' ? 'info' : 'error'](
        { name, namespace, phase, message, warning },
        'a backup has finished',
      );
  }

  #track(work: PromiseLike<unknown>): void {
    const tracked = Promise.resolve(work)
      .catch((error: unknown) =>
        this.#options.log.warn({ err: error }, 'failed to remove the temporary files of a backup'),
      )
      .finally(() => {
        this.#pending.delete(tracked);
        this.#follow();
      });
    this.#pending.add(tracked);
  }
}
