import type { TaskFailure, TaskProgress, TaskReport } from '@berth/api/backup';
import { messageOf, type Timers } from '@berth/world';

/** Progress is stored by the servers, so it is reported at most this often. */
const progressIntervalMs = 2_000;
/** Longer messages are truncated, because the reports of all tasks share one message of limited size. */
const errorLengthMax = 1_000;

export interface TaskContext<Progress = TaskProgress> {
  readonly id: string;
  /** Aborted when the task is withdrawn or the agent stops. */
  readonly signal: AbortSignal;
  progress(progress: Progress): void;
}

export interface TaskRunnerOptions<Task> {
  /** Must be idempotent: a restarted agent runs a task again until a server has stored its result. */
  run(task: Task, context: TaskContext<TaskProgress | string>): Promise<unknown>;
  /** Tasks with the same resource run one after another, also if the earlier one was withdrawn and is still stopping. */
  resourceOf(task: Task): string;
  /** Classifies the error of a failed task for the servers. */
  reasonOf?(error: unknown): TaskFailure | undefined;
  /** Receives the state of all assigned tasks, by ID. */
  report(reports: Readonly<Record<string, TaskReport>>): void;
  readonly timers: Timers;
}

interface AssignedTask {
  readonly stop: AbortController;
  report: TaskReport;
}

/** Runs the long tasks that the servers assign to this node, each once, and reports their progress and results. */
export class TaskRunner<Task> implements Disposable {
  readonly #options: TaskRunnerOptions<Task>;
  readonly #tasks = new Map<string, AssignedTask>();
  /** The end of the last task of each resource. */
  readonly #queues = new Map<string, Promise<void>>();
  #progressTimer: Disposable | undefined;
  #isClosed = false;

  constructor(options: TaskRunnerOptions<Task>) {
    this.#options = options;
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#progressTimer?.[Symbol.dispose]();
    for (const { stop } of this.#tasks.values()) stop.abort();
  }

  /** Replaces the assigned tasks, by ID. The content of a task with a known ID is ignored. */
  assign(tasks: ReadonlyMap<string, Task>): void {
    if (this.#isClosed) return;
    for (const [id, { stop }] of this.#tasks) {
      if (tasks.has(id)) continue;
      stop.abort();
      this.#tasks.delete(id);
    }
    for (const [id, task] of tasks) if (!this.#tasks.has(id)) this.#start(id, task);
    this.#report();
  }

  /** Resolves when no task is running or stopping. */
  async idle(): Promise<void> {
    while (this.#queues.size > 0) await Promise.all(this.#queues.values());
  }

  #start(id: string, task: Task): void {
    const assigned: AssignedTask = { stop: new AbortController(), report: { state: 'running' } };
    this.#tasks.set(id, assigned);
    const resource = this.#options.resourceOf(task);
    const ended: Promise<void> = (this.#queues.get(resource) ?? Promise.resolve())
      .then(() => this.#run(id, task, assigned))
      .finally(() => {
        if (this.#queues.get(resource) === ended) this.#queues.delete(resource);
      });
    this.#queues.set(resource, ended);
  }

  async #run(id: string, task: Task, assigned: AssignedTask): Promise<void> {
    const { signal } = assigned.stop;
    const progress = (current: TaskProgress | string): void => {
      if (signal.aborted || assigned.report.state !== 'running') return;
      assigned.report = {
        state: 'running',
        ...(typeof current === 'string' ? { text: current } : { progress: current }),
      };
      this.#progressTimer ??= this.#options.timers.after(progressIntervalMs, () => this.#report());
    };
    try {
      signal.throwIfAborted();
      const result = await this.#options.run(task, { id, signal, progress });
      assigned.report = result === undefined ? { state: 'done' } : { state: 'done', result };
    } catch (error) {
      const reason = this.#options.reasonOf?.(error);
      assigned.report = {
        state: 'failed',
        error: messageOf(error).slice(0, errorLengthMax),
        ...(reason && { reason }),
      };
    }
    if (!signal.aborted) this.#report();
  }

  #report(): void {
    this.#progressTimer?.[Symbol.dispose]();
    this.#progressTimer = undefined;
    this.#options.report(Object.fromEntries([...this.#tasks].map(([id, { report }]) => [id, report])));
  }
}
