import type { ConversionPlan, ConversionTask, NodeTask, SwitchResult } from '@berth/api';
import { KeyedMutex, RetryLoop, type World } from '@berth/world';
import type { TaskRunnerOptions } from '../../concurrency/task-runner.ts';
import type { Log } from '../../logging/log.ts';
import type { VolumeDisk } from '../volume-disk.ts';
import type { FileSystemJournal } from './file-system-journal.ts';
import type { VolumePlace } from './file-system-record.ts';
import type { PassContext } from './tree-copy.ts';
import type { VolumeGate } from './volume-gate.ts';
import type { VolumeUsers } from './volume-users.ts';

const pollMs = 200;
/** If the pods have not stopped by then, they start again and the conversion fails. */
const stopMsMax = 600_000;

export interface PreparedConversion {
  readonly plan: ConversionPlan;
  readonly source: VolumePlace;
  readonly target: VolumePlace;
  /** The size of the data in a new file system. */
  readonly neededBytes: number;
}

export interface ConversionCopy {
  runningPass(context: PassContext): Promise<void>;
  stoppedPass(context: PassContext): Promise<void>;
}

/** The machine's side of a conversion. */
export interface ConversionMachine {
  /** Changes nothing. Rejects with the reason if the conversion is not possible. */
  prepare(task: ConversionTask, signal: AbortSignal): Promise<PreparedConversion>;
  copyTo(target: VolumePlace): ConversionCopy;
  /** The mount points of directories below `volumes`. */
  volumeMounts(): Promise<readonly string[]>;
  /** The sentence that ends a conversion. */
  removalText(place: VolumePlace): string;
  /** No other work changes the journal or the loop file meanwhile. */
  exclusively<T>(work: (journal: FileSystemJournal) => Promise<T>): Promise<T>;
}

export interface ConversionRunnerOptions {
  readonly machine: ConversionMachine;
  readonly users: Pick<VolumeUsers, 'hold' | 'obstacle'>;
  readonly gate: VolumeGate;
  readonly disk: Pick<VolumeDisk, 'pause' | 'prepareSwitch'>;
  readonly world: Pick<World, 'clock' | 'failures' | 'timers'>;
  readonly log: Log;
}

/** Runs this node's tasks of a StorageConversion. */
export class ConversionRunner implements Disposable {
  readonly #options: ConversionRunnerOptions;
  readonly #mutex = new KeyedMutex();
  readonly #cleanup: RetryLoop;
  #assigned: readonly string[] = [];
  #copy: { readonly id: string; readonly passes: ConversionCopy } | undefined;

  constructor(options: ConversionRunnerOptions) {
    this.#options = options;
    this.#cleanup = new RetryLoop(
      'conversionCleanup',
      () => this.#mutex.run('', () => this.#abandonWithdrawn()),
      options,
    );
  }

  [Symbol.dispose](): void {
    this.#cleanup[Symbol.dispose]();
  }

  /** The copy of a conversion that has no task any more is given up. */
  assign(tasks: ReadonlyMap<string, NodeTask>): void {
    this.#assigned = [...tasks.values()].flatMap((task) => (task.kind === 'convert-storage' ? task.conversion : []));
    // A task cleans up before it starts. It may run for hours, which would count as a failure of the cleanup.
    if (this.#assigned.length === 0) this.#cleanup.request();
  }

  /** Adds the tasks of conversions to the others, which wait while a conversion switches. */
  around(others: TaskRunnerOptions<Exclude<NodeTask, ConversionTask>>): TaskRunnerOptions<NodeTask> {
    return {
      ...others,
      run: (task, context) => {
        if (task.kind === 'convert-storage') return this.run(task, context);
        // A failover must not wait, and these tasks write no volume.
        if (['fence', 'check', 'release'].includes(task.kind)) return others.run(task, context);
        return this.#options.gate.use(() => {
          context.signal.throwIfAborted();
          return others.run(task, context);
        });
      },
      resourceOf: (task) => (task.kind === 'convert-storage' ? `/${task.kind}` : others.resourceOf(task)),
    };
  }

  run(task: ConversionTask, context: PassContext): Promise<ConversionPlan | SwitchResult | string | undefined> {
    return this.#mutex.run('', async () => {
      const { machine } = this.#options;
      context.signal.throwIfAborted();
      await this.#abandonWithdrawn();
      await this.#options.disk.prepareSwitch();
      if (task.step === 'plan') return (await machine.prepare(task, context.signal)).plan;
      if (task.step === 'remove') {
        const place = await machine.exclusively((journal) => journal.removeOldData(task.conversion));
        return place === undefined ? 'the old data was already removed' : machine.removalText(place);
      }
      const earlier = await this.#resultOf(task);
      if (earlier !== undefined) return earlier;
      const passes = await this.#open(task, context);
      if (task.step === 'copy') return void (await passes.runningPass(context));
      await this.#switch(passes, context);
      return await this.#resultOf(task);
    });
  }

  async #abandonWithdrawn(): Promise<void> {
    await this.#options.machine.exclusively(async (journal) => {
      const { conversion } = journal.record ?? (await journal.recover());
      if (conversion !== undefined && !this.#assigned.includes(conversion.id)) await journal.abandon();
    });
  }

  async #resultOf({ conversion }: ConversionTask): Promise<SwitchResult | undefined> {
    const { oldData } = await this.#options.machine.exclusively((journal) => journal.recover());
    return oldData?.id === conversion ? { switchedMs: oldData.sinceMs } : undefined;
  }

  async #open(task: ConversionTask, { progress, signal }: PassContext): Promise<ConversionCopy> {
    const { machine } = this.#options;
    const id = task.conversion;
    const { conversion } = await machine.exclusively((journal) => journal.recover());
    if (conversion?.id === id && conversion.step === 'copying') {
      if (this.#copy?.id !== id) this.#copy = { id, passes: machine.copyTo(conversion.target) };
      return this.#copy.passes;
    }
    progress('creating the file system');
    await machine.exclusively((journal) => journal.abandon());
    const { neededBytes, source, target } = await machine.prepare(task, signal);
    await machine.exclusively((journal) => journal.begin(id, source, target, neededBytes));
    this.#copy = { id, passes: machine.copyTo(target) };
    return this.#copy.passes;
  }

  async #switch(passes: ConversionCopy, context: PassContext): Promise<void> {
    const { disk, gate, machine, users, world } = this.#options;
    const { progress, signal } = context;
    const obstacle = () => users.obstacle() ?? (gate.isBusy ? 'a backup, a restore or a copy of a volume' : undefined);
    const whileBusy = async (): Promise<void> => {
      progress(`waiting for ${obstacle()}`);
      await world.timers.sleep(pollMs, signal);
    };
    while (obstacle() !== undefined) await whileBusy();
    await passes.runningPass(context);
    while (obstacle() !== undefined) await whileBusy();
    // Nothing is awaited between the check and these two lines.
    using _tasks = gate.close();
    using pods = users.hold();
    progress('stopping the pods that use volumes');
    const deadlineMs = world.clock.monotonicMs() + stopMsMax;
    do {
      if (world.clock.monotonicMs() > deadlineMs) throw new Error('the pods have not stopped within ten minutes');
      await world.timers.sleep(pollMs, signal);
    } while (!pods.isAtRest());
    using _calls = disk.pause();
    const [mount] = await machine.volumeMounts();
    if (mount !== undefined) throw new Error(`a volume is still mounted at ${mount}: unmount it`);
    await passes.stoppedPass({ signal, progress: (text) => progress(`the pods are stopped; ${text}`) });
    signal.throwIfAborted();
    await machine.exclusively((journal) => journal.switchOver());
  }
}
