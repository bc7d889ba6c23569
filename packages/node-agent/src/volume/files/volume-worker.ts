import { type ChildProcess, fork } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { lowerPriority, messageOf, type World } from '@berth/world';
import type {
  OperationCallback,
  OperationInput,
  OperationName,
  OperationResult,
  VolumeAccess,
} from './volume-operations.ts';

/** An operation fails if its file system has not responded for this long. The pod's step is then retried. */
const volumeTimeoutMs = 30_000;
/** A process without work is stopped after this long, to free its memory. */
const idleLimitMs = 15_000;
/** A blocked call occupies one thread. With this many, the volumes of a dead server do not delay other volumes. */
const threads = 256;

/** Longer than the longest back-off of a pod, so a volume stays reported for as long as a pod waits for it. */
const reportTimeoutForMs = 360_000;

const program = fileURLToPath(new URL('./worker-program.ts', import.meta.url));

interface Outcome {
  readonly id: number;
  readonly value?: unknown;
  readonly error?: string;
}

export type ToWorker =
  | { readonly type: 'run'; readonly id: number; readonly name: OperationName; readonly path: string; input: unknown }
  | ({ readonly type: 'answer' } & Outcome);

export type FromWorker = { readonly type: 'ready' } | ({ readonly type: 'progress' | 'callback' | 'done' } & Outcome);

export interface VolumeWorkerOptions {
  readonly world: Pick<World, 'clock' | 'timers'>;
}

interface Operation {
  readonly path: string;
  readonly callback: (value: unknown) => Promise<unknown>;
  readonly result: PromiseWithResolvers<unknown>;
  /** The callback that is running, if any. The time limit does not apply meanwhile. */
  answering?: Promise<void> | undefined;
  timer?: Disposable;
}

/**
 * Runs file operations on volumes in a child process, with a time limit. A call on a dead NFS server never returns and
 * cannot be cancelled; in the agent, four such calls would block all of Node's file threads. A child can be killed.
 */
export class VolumeWorker implements VolumeAccess, Disposable {
  readonly #options: VolumeWorkerOptions;
  /** The last one takes new operations, unless it is retired. */
  #processes: WorkerProcess[] = [];
  /** When an operation last timed out, by path. */
  readonly #timeouts = new Map<string, number>();
  #isClosed = false;

  constructor(options: VolumeWorkerOptions) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const each of this.#processes) each.stop();
  }

  /** The paths whose last operation has timed out, if that was recently. */
  unresponsivePaths(): readonly string[] {
    const nowMs = this.#options.world.clock.monotonicMs();
    for (const [path, atMs] of this.#timeouts) if (nowMs - atMs > reportTimeoutForMs) this.#timeouts.delete(path);
    return [...this.#timeouts.keys()];
  }

  async run<N extends OperationName>(
    name: N,
    path: string,
    input?: OperationInput<N>,
    callback?: OperationCallback<N>,
  ): Promise<OperationResult<N>> {
    if (this.#isClosed) throw new Error('the agent is stopping');
    let current = this.#processes.at(-1);
    if (current === undefined || current.isRetired) {
      current = new WorkerProcess(this.#options, (blocked) =>
        this.#timeouts.set(blocked, this.#options.world.clock.monotonicMs()),
      );
      this.#processes = [...this.#processes.filter(({ isBusy }) => isBusy), current];
    }
    const result = await current.run(name, path, input, callback as Operation['callback']);
    this.#timeouts.delete(path);
    return result as OperationResult<N>;
  }
}

class WorkerProcess {
  readonly #options: VolumeWorkerOptions;
  readonly #onTimeout: (path: string) => void;
  readonly #child: ChildProcess;
  readonly #operations = new Map<number, Operation>();
  #lastId = 0;
  #idleTimer: Disposable | undefined;
  /** It takes no new operations, and is killed after its last one. */
  isRetired = false;

  constructor(options: VolumeWorkerOptions, onTimeout: (path: string) => void) {
    this.#options = options;
    this.#onTimeout = onTimeout;
    this.#child = fork(program, {
      env: { ...process.env, UV_THREADPOOL_SIZE: String(threads), MALLOC_ARENA_MAX: '2' },
      execArgv: ['--max-semi-space-size=1'],
      serialization: 'advanced',
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    lowerPriority(this.#child.pid);
    this.#child.on('message', (message: FromWorker) => this.#receive(message));
    this.#child.on('error', (error) => this.#failAll(`could not be started: ${error.message}`));
    this.#child.on('exit', (code, signal) => this.#failAll(`stopped (${signal ?? `exit code ${code}`})`));
  }

  get isBusy(): boolean {
    return this.#operations.size > 0;
  }

  stop(): void {
    this.isRetired = true;
    this.#idleTimer?.[Symbol.dispose]();
    this.#child.kill('SIGKILL');
  }

  async run(name: OperationName, path: string, input: unknown, callback: Operation['callback']): Promise<unknown> {
    const id = ++this.#lastId;
    const operation: Operation = { path, callback, result: Promise.withResolvers() };
    this.#operations.set(id, operation);
    this.#idleTimer?.[Symbol.dispose]();
    this.#restartTimer(operation);
    this.#send({ type: 'run', id, name, path, input });
    try {
      return await operation.result.promise;
    } finally {
      // A callback may be mounting a descriptor of the process, so it has to finish first.
      await operation.answering;
      operation.timer?.[Symbol.dispose]();
      this.#operations.delete(id);
      if (!this.isBusy && this.isRetired) this.stop();
      else if (!this.isBusy) this.#idleTimer = this.#options.world.timers.after(idleLimitMs, () => this.stop());
    }
  }

  #receive(message: FromWorker): void {
    if (message.type === 'ready') {
      for (const operation of this.#operations.values()) this.#restartTimer(operation);
      return;
    }
    const operation = this.#operations.get(message.id);
    if (operation === undefined) return;
    if (message.type === 'callback') operation.answering = this.#answer(operation, message);
    else if (message.type === 'done' && message.error !== undefined) operation.result.reject(new Error(message.error));
    else if (message.type === 'done') operation.result.resolve(message.value);
    this.#restartTimer(operation);
  }

  async #answer(operation: Operation, { id, value }: Outcome): Promise<void> {
    const outcome = await operation.callback(value).then(
      (answer) => ({ value: answer }),
      (error: unknown) => ({ error: messageOf(error) }),
    );
    operation.answering = undefined;
    this.#restartTimer(operation);
    this.#send({ type: 'answer', id, ...outcome });
  }

  #restartTimer(operation: Operation): void {
    operation.timer?.[Symbol.dispose]();
    if (operation.answering !== undefined) return;
    operation.timer = this.#options.world.timers.after(volumeTimeoutMs, () => {
      this.isRetired = true;
      this.#onTimeout(operation.path);
      const message = `the file system at ${operation.path} has not responded for ${volumeTimeoutMs / 1000} s; check its server or disk`;
      operation.result.reject(new Error(message));
    });
  }

  #failAll(what: string): void {
    this.stop();
    for (const { result } of this.#operations.values())
      result.reject(new Error(`the agent's process for file operations ${what}`));
  }

  #send(message: ToWorker): void {
    if (this.#child.connected) this.#child.send(message, () => undefined);
  }
}
