import { type AssignedTask, resticSupportId, type TaskReport, taskReportsOf } from '@berth/api';
import { messageOf, type World } from '@berth/world';

/** A task that its node has not reported for this long is sent directly. If the node is unreachable, it then fails. */
const unreportedMsMax = 10_000;

export interface DirectTasksOptions {
  /** Runs the task over a connection to the agent, and resolves with its result. */
  run(assigned: AssignedTask, signal: AbortSignal, onProgress: (text: string) => void): Promise<unknown>;
  /** The nodes have no sessions, so no report is awaited. */
  readonly isOnlyTransport: boolean;
}

interface DirectTask {
  readonly sinceMs: number;
  readonly stop: AbortController;
  /** Absent until the task is sent. */
  report?: TaskReport | undefined;
}

/** Sends restic tasks to agents that do not get them in their section: older agents, and agents of older servers. */
export class DirectTasks implements Disposable {
  readonly #options: DirectTasksOptions;
  readonly #clock: World['clock'];
  readonly #onEnd: () => void;
  readonly #tasks = new Map<string, DirectTask>();

  constructor(options: DirectTasksOptions, clock: World['clock'], onEnd: () => void) {
    this.#options = options;
    this.#clock = clock;
    this.#onEnd = onEnd;
  }

  [Symbol.dispose](): void {
    this.keepOnly(new Set());
  }

  /** Stops the tasks with other IDs. */
  keepOnly(ids: ReadonlySet<string>): void {
    for (const id of this.#tasks.keys()) if (!ids.has(id)) this.#stop(id);
  }

  /** Returns the task's state, and sends the task if necessary. `reported` is the node's report for its section. */
  follow(assigned: AssignedTask, reported: ReadonlyMap<string, TaskReport> | undefined): TaskReport | undefined {
    const { id } = assigned;
    const isOldAgent = reported !== undefined && !reported.has(resticSupportId);
    if (!isOldAgent && reported?.has(id) === true) {
      this.#stop(id);
      return reported.get(id);
    }
    const nowMs = this.#clock.monotonicMs();
    const task = this.#tasks.get(id) ?? { sinceMs: nowMs, stop: new AbortController() };
    this.#tasks.set(id, task);
    const isDue = isOldAgent || this.#options.isOnlyTransport || nowMs - task.sinceMs >= unreportedMsMax;
    if (isDue && task.report === undefined) void this.#run(assigned, task);
    return task.report;
  }

  async #run(assigned: AssignedTask, task: DirectTask): Promise<void> {
    const set = (report: TaskReport): void => {
      task.report = taskReportsOf({ report }).get('report');
    };
    set({ state: 'running' });
    try {
      const result = await this.#options.run(assigned, task.stop.signal, (text) => set({ state: 'running', text }));
      set({ state: 'done', result });
    } catch (error) {
      set({ state: 'failed', error: messageOf(error).replace(`node ${assigned.nodeName}: `, '') });
    }
    if (!task.stop.signal.aborted) this.#onEnd();
  }

  #stop(id: string): void {
    this.#tasks.get(id)?.stop.abort();
    this.#tasks.delete(id);
  }
}
