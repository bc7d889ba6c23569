// Serves e44af5d, whose servers put no restic task in a section, and whose agents fail those and all snapshot tasks.
import { type AssignedTask, agentVersion, isResticTask, resources, supports } from '@berth/api';
import { type TaskReport, taskReportsOf } from '@berth/api/backup';
import type { ObjectCache } from '@berth/registry';
import { messageOf } from '@berth/world';

/** A task that a newer agent has not reported for this long is sent directly, if the agent's server may be earlier. */
const sectionWaitMs = 10_000;
const noSnapshots = 'its agent runs an earlier release, which has no snapshots and clones: upgrade it';

interface DirectTasksOptions {
  readonly cache: Pick<ObjectCache, 'of'>;
  serverVersions(): Promise<readonly (string | undefined)[]>;
  /** Runs the task over a connection to the agent, and resolves with its result. */
  run(assigned: AssignedTask, signal: AbortSignal, onProgress: (text: string) => void): Promise<unknown>;
}

export class DirectTasks {
  readonly #options: DirectTasksOptions;
  readonly #tasks = new Map<string, { readonly stop: AbortController; report?: TaskReport | undefined }>();

  constructor(options: DirectTasksOptions) {
    this.#options = options;
  }

  /** Stops the tasks with other IDs. */
  keepOnly(ids: ReadonlySet<string>): void {
    for (const id of this.#tasks.keys()) if (!ids.has(id)) this.#stop(id);
  }

  /** Returns the task's state, and sends the task if necessary. `reported` is its state in the node's section. */
  follow(assigned: AssignedTask, reported: TaskReport | undefined, unreportedMs: number): TaskReport | undefined {
    const { id, nodeName, task } = assigned;
    const isOldAgent = !supports(agentVersion(this.#options.cache.of(resources.nodes).get(nodeName)), 'nodeTasks');
    const isSnapshot = task.kind === 'clone' || task.kind === 'remove-snapshot';
    if (isOldAgent && isSnapshot && reported?.state === 'failed') return { state: 'failed', error: noSnapshots };
    const isDue = isResticTask(task) && (reported === undefined ? unreportedMs >= sectionWaitMs : isOldAgent);
    if (isDue && !this.#tasks.has(id)) void this.#run(assigned, { isOldAgent });
    if (reported !== undefined && !isOldAgent) this.#stop(id);
    return this.#tasks.get(id)?.report ?? reported;
  }

  async #run(assigned: AssignedTask, { isOldAgent }: { readonly isOldAgent: boolean }): Promise<void> {
    const stop = new AbortController();
    this.#tasks.set(assigned.id, { stop });
    const set = (report: TaskReport): void => {
      if (!stop.signal.aborted) this.#tasks.set(assigned.id, { stop, report: taskReportsOf({ report }).get('report') });
    };
    try {
      if (!isOldAgent && (await this.#options.serverVersions()).every((each) => supports(each, 'nodeTasks'))) return;
      set({ state: 'running' });
      const result = await this.#options.run(assigned, stop.signal, (text) => set({ state: 'running', text }));
      set({ state: 'done', result });
    } catch (error) {
      set({ state: 'failed', error: messageOf(error).replace(`node ${assigned.nodeName}: `, '') });
    }
  }

  #stop(id: string): void {
    this.#tasks.get(id)?.stop.abort();
    this.#tasks.delete(id);
  }
}
