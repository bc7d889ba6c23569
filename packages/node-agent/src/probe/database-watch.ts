import { isStackPod } from '@berth/api/stack';
import { onSharedTick, RetryLoop, type World } from '@berth/world';
import { isRunningMember } from '../pod-model/observed-container.ts';
import type { PodSituation } from '../pod-model/pod-situation.ts';
import type { DatabaseServer } from './database-servers.ts';

export interface DatabaseWatchOptions {
  readonly find: (containerId: string) => Promise<readonly DatabaseServer[]>;
  /** Called when the servers of a run have changed, but not when it has none. If it rejects, it is called again. */
  readonly onFound: (uid: string, containerId: string, databases: readonly DatabaseServer[]) => unknown;
  /** The other containers that could start a server on the files of this one. All of them are inspected in each tick. */
  readonly rivalsOf?: (containerId: string) => Promise<readonly string[]>;
  readonly world: Pick<World, 'clock' | 'failures' | 'timers'>;
}

interface WatchedRun {
  readonly containerId: string;
  readonly startedAtMs: number;
  /** On the monotonic clock. */
  dueMs: number;
  found: string;
}

const tickMs = 1_000;
/** A container is inspected after each tenth of its age, because an entry point may do other work before its server. */
const intervalMsMax = 60_000;

/** Finds the database servers in the running containers of stacks. */
export class DatabaseWatch implements Disposable {
  readonly #options: DatabaseWatchOptions;
  readonly #runs = new Map<string, readonly WatchedRun[]>();
  readonly #loop: RetryLoop;
  readonly #timer: Disposable;

  constructor(options: DatabaseWatchOptions) {
    this.#options = options;
    this.#loop = new RetryLoop('databaseChecks', () => this.#inspectDue(), options);
    this.#timer = onSharedTick(options.world.timers, tickMs, () => {
      if (this.#loop.running === undefined) this.#loop.request();
    });
  }

  [Symbol.dispose](): void {
    this.#timer[Symbol.dispose]();
    this.#loop[Symbol.dispose]();
  }

  follow({ goal, members, uid }: PodSituation): void {
    const running = goal.kind === 'assigned' && isStackPod(goal.pod) ? [...members.values()].flat() : [];
    const runs = running.filter(isRunningMember).map(({ id: containerId, state: { startedAtMs } }) => {
      const known = this.#runs
        .get(uid)
        ?.find((run) => run.containerId === containerId && run.startedAtMs === startedAtMs);
      return known ?? { containerId, startedAtMs, dueMs: Number.NEGATIVE_INFINITY, found: '' };
    });
    if (runs.length > 0) this.#runs.set(uid, runs);
    else this.#runs.delete(uid);
  }

  /** A container that cannot be inspected does not keep the others from it. */
  async #inspectDue(): Promise<void> {
    const errors: unknown[] = [];
    for (const [uid, runs] of [...this.#runs])
      for (const run of runs) await this.#inspect(uid, run).catch((error: unknown) => errors.push(error));
    if (errors.length > 0) throw errors[0];
  }

  async #inspect(uid: string, run: WatchedRun): Promise<void> {
    const { find, onFound, rivalsOf, world } = this.#options;
    const nowMs = world.clock.monotonicMs();
    if (nowMs < run.dueMs) return;
    const databases = await find(run.containerId);
    run.dueMs = nowMs + Math.min(intervalMsMax, (world.clock.wallMs() - run.startedAtMs) / 10);
    const rivals = databases.length === 0 ? ((await rivalsOf?.(run.containerId)) ?? []) : [];
    if (rivals.length > 0)
      for (const each of [...this.#runs.values()].flat())
        if (each === run || rivals.includes(each.containerId)) each.dueMs = Math.min(each.dueMs, nowMs);
    const found = databases.map(({ directory, kind }) => kind.name + directory).join();
    if (found === '' || found === run.found) return;
    await onFound(uid, run.containerId, databases);
    run.found = found;
  }
}
