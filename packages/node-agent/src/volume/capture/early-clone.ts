import { randomUUID } from 'node:crypto';
import { messageOf } from '@berth/world';
import { missingWatcher, type ScriptName } from './capture-scripts.ts';
import { ChangedPaths, type Changes } from './changed-paths.ts';
import type { ScriptResult, ScriptStreams, Step } from './script-runs.ts';

/** inotifywait does not start if a directory vanishes meanwhile. */
const watchAttemptsMax = 3;
/** If the events take longer to arrive, all files are compared. */
const barrierTimeoutMs = 1_000;
/** The pause begins after a round with at most this many files, or after this many rounds. */
const fewFiles = 100;
const catchUpRoundsMax = 4;

type Run = (script: ScriptName, step: Step, streams?: ScriptStreams) => Promise<ScriptResult>;

/** Updates the prepared tree in the work directory. If there is none, or that fails, `script` clones all files. */
export function cloneVolume(run: Run, script: 'clone' | 'cloneEarly', step: Step): Promise<ScriptResult> {
  return run('fromPrepared', step).catch(() => run(script, step));
}

/**
 * The clone of a volume with many files. It is made while the pods run, and the pause replaces only what has changed.
 * inotifywait names those entries. In any doubt, the change times of all files are compared instead.
 */
export class EarlyClone implements AsyncDisposable {
  lacksWatcher = false;
  readonly #run: Run;
  readonly #name: string;
  readonly #stop = new AbortController();
  #paths = new ChangedPaths();
  #watching: Promise<unknown> = Promise.resolve();
  #barrier: { readonly name: string; reached(): void } | undefined;
  #hasUsedEvents = false;

  /** `name` is that of the volume's directory. */
  constructor(run: Run, name: string) {
    this.#run = run;
    this.#name = name;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#stop.abort();
    await this.#watching;
  }

  /** Rejects if the clone may lack a file that has not changed. */
  async create(step: Step): Promise<void> {
    for (let attempt = 0; attempt < watchAttemptsMax && !this.lacksWatcher; attempt += 1)
      if (await this.#watch(step.signal)) break;
    await this.#run('list', step);
    await cloneVolume(this.#run, 'cloneEarly', step);
    await this.#run('index', step, { onRecord: (unwatched) => this.#paths.addEntry(unwatched) });
  }

  /** Does as much as possible before the pause: it looks up the open files, and replaces those that have changed so far. */
  async catchUp(step: Step): Promise<void> {
    for (let round = 0; round < catchUpRoundsMax && (await this.#changes(step)) !== undefined; round += 1) {
      const files = this.#paths.takeFiles();
      if (files.length === 0) return;
      const isReplaced = (await this.#run('catchUp', step, { input: this.#records('', files) })).numbers[0] === 1;
      if (!isReplaced) for (const path of files) this.#paths.addFile(path);
      if (!isReplaced || files.length <= fewFiles) return;
    }
  }

  /** Must run in the pause. If it rejects, the clone is unusable. */
  async update(step: Step): Promise<void> {
    const changes = await this.#changes(step);
    this.#stop.abort();
    if (changes !== undefined) {
      const input = this.#records('e', changes.entries) + this.#records('d', changes.directories);
      this.#hasUsedEvents = (await this.#run('replaceListed', step, { input })).numbers[0] === 1;
    }
    if (!this.#hasUsedEvents) await this.#run('replaceStale', step);
  }

  /** Checks the events against the change times, after the pause. With false, `update` must run in another pause. */
  async confirm(step: Step): Promise<boolean> {
    if (!this.#hasUsedEvents || (await this.#run('missed', step)).numbers[0] === 0) return true;
    this.#hasUsedEvents = false;
    this.#paths.giveUp();
    await this.#run('index', step);
    return false;
  }

  #records(prefix: string, paths: readonly string[]): string {
    return paths.map((path) => `${prefix}${this.#name}${path && '/'}${path}\0`).join('');
  }

  /** Resolves with whether the watches are established. */
  #watch(signal: AbortSignal): Promise<boolean> {
    const paths = new ChangedPaths();
    const started = Promise.withResolvers<boolean>();
    const step: Step = { mode: 'urgent', signal: AbortSignal.any([signal, this.#stop.signal]) };
    this.#paths = paths;
    this.#watching = this.#run('watch', step, {
      onErrors: (errors) => errors.includes('Watches established') && started.resolve(true),
      onRecord: (event) => {
        if (!/^\S+ \/.*\/\.barrier\//s.test(event)) paths.addEvent(event);
        else if (this.#barrier !== undefined && event.endsWith(this.#barrier.name)) this.#barrier.reached();
      },
    })
      .catch((error: unknown) => {
        this.lacksWatcher = messageOf(error) === missingWatcher;
      })
      .finally(() => {
        paths.giveUp();
        started.resolve(false);
        this.#barrier?.reached();
      });
    return started.promise;
  }

  /** Events arrive in order, so those of earlier writes precede that of a file that the script creates. */
  async #changes(step: Step): Promise<Changes | undefined> {
    const paths = this.#paths;
    if (paths.changes() === undefined) return undefined;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const name = randomUUID();
    this.#barrier = { name, reached: () => resolve(true) };
    try {
      await this.#run('openFiles', step, { input: name, onRecord: (path) => paths.addEntry(path) });
    } catch {
      step.signal.throwIfAborted();
      return undefined;
    }
    using _timer = setTimeout(resolve, barrierTimeoutMs, false);
    return (await promise) ? paths.changes() : undefined;
  }
}
