import { type FSWatcher, watch } from 'node:fs';
import { dirname } from 'node:path';
import { WorkStatus, type World } from '@berth/world';
import type { StartLimiter } from '../concurrency/start-limiter.ts';
import { isNotFound } from '../engine/engine-error.ts';
import { LogFiles } from '../engine/log-files.ts';
import type { EngineLogFile } from '../engine/log-format.ts';
import type { Log } from '../logging/log.ts';
import { LogCopy, type LogCopyParts } from './log-copy.ts';
import type { LogCheckpoint } from './log-records.ts';
import type { RotatedFile } from './rotated-file.ts';

/** Lines that are written within this time are copied together. */
const gatherMs = 200;
/** The polling interval when no inotify watch is available. */
const pollMs = 1_000;
const retryMs = 5_000;

export interface LogFollowerOptions {
  readonly findSource: () => Promise<EngineLogFile | undefined>;
  readonly openOutput: () => Promise<{ readonly output: RotatedFile; readonly checkpoint: LogCheckpoint | undefined }>;
  readonly save: LogCopyParts['save'];
  /** Shared by all containers, so that noisy ones take turns and do not block the event loop together. */
  readonly limiter: StartLimiter;
  /** The engine has removed lines before they were copied. */
  readonly onGap: () => void;
  readonly world: World;
  readonly log: Pick<Log, 'warn'>;
}

/** Keeps the CRI file of one container up to date. It does nothing while the container writes nothing. */
export class LogFollower implements AsyncDisposable {
  readonly #options: LogFollowerOptions;
  readonly #stop = new AbortController();
  readonly #stopped = Promise.withResolvers<undefined>();
  readonly #opened = Promise.withResolvers<void>();
  /** Resolves when the container has exited and its log is copied, or the follower was disposed of. Never rejects. */
  readonly done: Promise<void>;
  #source: LogFiles | undefined;
  #changed = Promise.withResolvers<void>();
  #hasEnded = false;
  readonly #status: WorkStatus;

  constructor(options: LogFollowerOptions) {
    this.#options = options;
    this.#status = new WorkStatus('logFile', options);
    this.done = this.#run();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    this.#stopped.resolve(undefined);
    this.#changed.resolve();
    await this.done;
  }

  /** Signals that the container will write no more output. */
  finish(): void {
    this.#hasEnded = true;
    this.#changed.resolve();
  }

  /** Resolves when all files of the engine's log are open, so that they can be read after the container is removed. Never rejects. */
  async hold(): Promise<void> {
    await this.#opened.promise;
    await this.#source?.scan().catch(() => undefined);
  }

  async #run(): Promise<void> {
    const { world } = this.#options;
    using status = this.#status;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        if ((await this.#follow()) === 'finished') break;
      } catch (error) {
        if (isNotFound(error)) break;
        status.failed(error);
        this.#opened.resolve();
        await world.timers.sleep(retryMs, signal).catch(() => undefined);
      }
    }
    this.#opened.resolve();
  }

  async #follow(): Promise<'finished' | 'reopen'> {
    const { findSource, onGap, openOutput, save, limiter, world } = this.#options;
    const { signal } = this.#stop;
    // An unresponsive engine must not block the agent's shutdown.
    const found = await Promise.race([findSource(), this.#stopped.promise]);
    if (found === undefined) return 'finished';
    await using source = await LogFiles.open(found.path, { follow: true });
    using _watch = this.#watch(dirname(found.path), source);
    this.#opened.resolve();
    const opened = await openOutput();
    await using output = opened.output;
    const copy = new LogCopy({ source, format: found.format, output, save });
    if ((await copy.resume(opened.checkpoint)) === 'gap') onGap();
    while (!signal.aborted) {
      // Read the flag before the files: once a container has exited, all of its output is in them.
      const isLast = this.#hasEnded;
      this.#changed = Promise.withResolvers();
      await source.scan();
      while (!signal.aborted && (await limiter.run(() => copy.step()))) this.#status.succeeded();
      this.#status.succeeded();
      if (isLast || source.hasGap) break;
      await this.#changed.promise;
      if (!this.#hasEnded) await world.timers.sleep(gatherMs, signal).catch(() => undefined);
    }
    await copy.checkpoint();
    return source.hasGap ? 'reopen' : 'finished';
  }

  #watch(directory: string, source: LogFiles): Disposable {
    const stack = new DisposableStack();
    const notice = (event: string): void => {
      // A rotated file is opened at once, however far behind the copy is.
      if (event === 'rename') void source.scan();
      this.#changed.resolve();
    };
    const poll = (): void => void stack.use(this.#options.world.timers.every(pollMs, () => notice('rename')));
    try {
      stack.adopt(watch(directory, notice).once('error', poll), (watcher: FSWatcher) => watcher.close());
    } catch {
      poll();
    }
    this.#source = source;
    stack.defer(() => {
      this.#source = undefined;
    });
    return stack;
  }
}
